/**
 * What has changed in a copy since an earlier position. Incremental snapshots (partial images) and
 * the saves to a bucket are built from this, and from the position of each entity's last change.
 */
import { byteCountOf, isCold } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Term } from "../../model/term.ts";
import type { Commit, ImageEntity, StreamPosition } from "../../wire/replication-messages.ts";
import type { KeyStore } from "../keys/key-store.ts";
import { touchedAfter, type Slot, type Touched } from "../keys/slot.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";
import { Lineage } from "./lineage.ts";
import { RecentCommits, recentLimits } from "./recent-commits.ts";

/** Is told how the committed states of a copy's entities change. It takes no part in the protocol. */
interface ChangeWatcher<E> {
  beforeCommit(entity: E | undefined): void;
  /**
   * @param at the change was at or before this position
   * @param tableBytes the entity's tables are now no larger than this
   * @param commit the commit that was applied; none if the state was replaced
   */
  changed(name: EntityName, at: Touched, tableBytes: number, commit?: Commit): void;
}

/** The copy as it is now. */
interface Present<E extends ReplicatedEntity<E>> {
  readonly at: StreamPosition;
  readonly newIncarnation: number;
  readonly store: KeyStore<E>;
}

export class History<E extends ReplicatedEntity<E>> {
  readonly #copy: Present<E>;
  readonly lineage: Lineage;
  /** The term and position of the most recently changed entity. */
  latest: Touched | undefined = undefined;
  /** The latest change of any entity that has been reaped since. */
  #latestReaped: Touched | undefined = undefined;
  /** The recent commits of each entity with tables. Any change of such an entity must be noted. */
  #recent: Map<EntityName, RecentCommits> | undefined = undefined;
  /** Only a node with a bucket sets a watcher. A full image removes it. */
  watcher: ChangeWatcher<E> | undefined = undefined;
  /** The largest size that the tables of one entity have had in this copy. */
  tableBytesMax = 0;

  constructor(copy: Present<E>, term: Term) {
    this.#copy = copy;
    this.lineage = new Lineage(term, 0);
  }

  get at(): StreamPosition {
    return this.#copy.at;
  }
  get newIncarnation(): number {
    return this.#copy.newIncarnation;
  }

  /** Whether this copy's history is known to lead through `at`. */
  includes(at: StreamPosition): boolean {
    return this.lineage.includes(at, this.at.position);
  }

  /** Whether the entities may differ from what they were at a position. This costs no pass. */
  hasChangedSince(at: StreamPosition): boolean {
    return !this.includes(at) || (this.latest !== undefined && touchedAfter(this.latest, at));
  }

  /**
   * The entities that may have changed after a position, including deleted ones. Returns `undefined`
   * if this copy cannot tell, because its history does not reach back or one of them was reaped.
   */
  changedSince(at: StreamPosition): EntityName[] | undefined {
    if (!this.hasChangedSince(at)) return [];
    return this.#reachesBack(at) ? this.#copy.store.touchedAfter(at) : undefined;
  }

  /** Like `changedSince`, but yields after each slice. It may also name entities that change meanwhile. */
  *changedSinceInSteps(at: StreamPosition): Generator<void, EntityName[] | undefined> {
    const { store } = this.#copy;
    if (store.size <= limits.sliceKeys || !this.hasChangedSince(at) || !this.#reachesBack(at))
      return this.changedSince(at);
    const changed: EntityName[] = [];
    let count = 0;
    for (const name of [...store.names()]) {
      const touched = store.touched(name);
      if (touched === undefined || touchedAfter(touched, at)) changed.push(name);
      if (++count % limits.sliceKeys === 0) yield;
    }
    return changed;
  }

  #reachesBack(at: StreamPosition): boolean {
    const reaped = this.#latestReaped;
    return this.includes(at) && !(reaped && touchedAfter(reaped, at));
  }

  /** The commits of an entity with tables that may come after a position, if all are kept. */
  commitsSince(name: EntityName, at: StreamPosition): readonly Commit[] | undefined {
    return this.#recent?.get(name)?.after(at);
  }

  /**
   * The commits that a copy at `from` may lack, for entities of which all those are kept. The
   * receiver applies them in one step, so their total size is limited.
   */
  missedAfter(from: StreamPosition | undefined): ReadonlyMap<EntityName, readonly Commit[]> {
    const missed = new Map<EntityName, readonly Commit[]>();
    if (from === undefined) return missed;
    let room = recentLimits.bytesMax;
    for (const [name, recent] of this.#recent ?? []) {
      const commits = recent.after(from);
      if (commits === undefined) continue;
      const bytes = commits.reduce((sum, { delta }) => sum + delta.length, 0);
      if (bytes > recentLimits.bytesMax) continue;
      missed.set(name, commits);
      room -= bytes;
      if (room < 0) break;
    }
    return missed;
  }

  /** Notes a change. One from a follower's tail may be older than the latest. */
  touched(change: Touched): void {
    const { latest } = this;
    const isOlder = latest?.touchedIn === change.touchedIn && latest.touchedAt > change.touchedAt;
    if (!isOlder) this.latest = change;
  }

  /** Forgets everything before a full image. */
  restart({ synced, position }: StreamPosition): void {
    this.#recent = undefined;
    this.watcher = undefined;
    this.latest = undefined;
    this.#latestReaped = undefined;
    this.lineage.restart(synced, position);
  }

  /** @param commit the commit that was applied; none if the state was replaced */
  noteChange(name: EntityName, slot: Slot<E>, commit?: Commit): void {
    const tableBytes = slot.committed?.tableBytes ?? 0;
    this.watcher?.changed(name, slot, tableBytes, commit);
    // Like rows, day records make an image large although little of it changes.
    const dayBytes = slot.committed?.dayBytes ?? 0;
    const bytes = tableBytes + dayBytes;
    if (bytes < recentLimits.tableBytesMin) {
      this.#recent?.delete(name);
      return;
    }
    this.tableBytesMax = Math.max(this.tableBytesMax, bytes);
    const recent = (this.#recent ??= new Map<EntityName, RecentCommits>()).get(name);
    if (recent && commit && commit.kind !== "whole") recent.add(commit, slot, tableBytes, dayBytes);
    else this.#recent.set(name, new RecentCommits(slot));
  }

  /** Notes that an image has replaced an entity, and was stored without being decoded. */
  noteImage({ name, image }: ImageEntity, touched: Touched): void {
    this.touched(touched);
    this.dropCommits(name);
    // Without decoding a large image, we must assume that it holds tables.
    const bytes = byteCountOf(image);
    this.watcher?.changed(name, touched, bytes);
    if (bytes < recentLimits.tableBytesMin) return;
    this.tableBytesMax = Math.max(this.tableBytesMax, bytes);
    if (!isCold(image)) (this.#recent ??= new Map()).set(name, new RecentCommits(touched));
  }

  /** The latest change of any entity that has since been reaped. */
  get latestReaped(): Touched | undefined {
    return this.#latestReaped;
  }

  noteReaping({ touchedIn, touchedAt }: Touched): void {
    const latest = this.#latestReaped;
    if (latest && touchedAfter(latest, { synced: touchedIn, position: touchedAt })) return;
    this.#latestReaped = { touchedIn, touchedAt };
  }

  dropCommits(name: EntityName): void {
    this.#recent?.delete(name);
  }

  dropCommitsOfCold(): void {
    for (const name of this.#recent?.keys() ?? [])
      if (this.#copy.store.isCold(name)) this.dropCommits(name);
  }
}
