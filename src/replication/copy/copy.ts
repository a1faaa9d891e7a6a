/**
 * One process's copy of a partition. It holds each entity's committed state, plus a *log* of
 * entries that are ordered but not yet known to be committed. Watchers and replica reads see only
 * the committed state, and degraded service starts from it. A new primary also takes the log.
 *
 *   entities ──────────────▶ committed (a count) ── log ──▶ position
 *
 * To build incremental snapshots (partial images), the copy remembers the term and position of each
 * entity's last change, and the terms in its own history (its *lineage*).
 */
import { assert } from "../../model/assert.ts";
import { byteCountOf, bytesOf, isCold } from "../../model/cold-image.ts";
import { hashText } from "../../model/hash-text.ts";
import type { EntityName, ProcessId } from "../../model/ids.ts";
import { sameTerm, type Term } from "../../model/term.ts";
import type {
  Commit,
  CopyImage,
  ImageEntity,
  Watermark,
  Owners,
  StreamPosition,
  LogEntry,
} from "../../wire/replication-messages.ts";
import { withDelta } from "../../wire/transaction.ts";
import type { ColdPort, Eviction, StoredEntity } from "../keys/cold.ts";
import type { CopyMemory } from "../keys/copy-memory.ts";
import { addModulo, digestPart } from "../keys/copy-digest.ts";
import { FrozenCopy } from "./frozen-copy.ts";
import { Lineage } from "./lineage.ts";
import type { Journal, JournalEntry, LazyImage } from "./journal.ts";
import { withoutCommittedSets, withoutSetsUpTo } from "../owner-sets.ts";
import { CallMemory } from "../primary/call-memory.ts";
import type { AnyEntity, EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { packIdle, packLeastUsed, type Users } from "../keys/packing.ts";
import { RecentCommits, recentLimits } from "./recent-commits.ts";
import { Slot, touchedAfter, type Touched } from "../keys/slot.ts";
import { Slots, type PackedDigest, type SlotPorts } from "../keys/key-store.ts";
import { limits } from "../timing.ts";

/** A log entry together with its entity's slot, so that the slot is looked up only once. */
export interface Logged<E> extends LogEntry {
  readonly slot: Slot<E>;
}

/** An entity of an image that is being installed: still encoded, or decoded if it will be awake. */
type Arrival<E> = ImageEntity | { readonly name: EntityName; readonly entity: E };

/** A part of the state with which a new partition begins. */
export interface SavedPart {
  /** These replace any entities of the same names. */
  readonly entities?: readonly ImageEntity[];
  /** Commits of the kind `missed`, for entities that were loaded earlier. */
  readonly commits?: readonly Commit[];
  readonly watermark?: number;
  readonly newIncarnation?: number;
}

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

/** How a copy is read from disk. */
export interface ReplayOptions {
  /** If given, entities stay undecoded where possible, until `endReplay`. */
  readonly packedDigest?: PackedDigest | undefined;
  readonly cold?: ColdPort | undefined;
}

export class Copy<E extends ReplicatedEntity<E> = AnyEntity> {
  readonly #factory: EntityFactory<E>;
  readonly #lineage: Lineage;
  readonly calls = new CallMemory<E>();
  #journal: Journal | undefined;
  readonly #ports: SlotPorts = {};
  #genesis: string;
  #slots: Slots<E>;
  /**
   * Computes the digests of entities that a replay left undecoded. It is set only for a copy read
   * from disk.
   */
  #packedDigest: PackedDigest | undefined = undefined;
  #isReplaying = false;
  /** The term and position of the most recently changed entity. */
  #latest: Touched | undefined = undefined;
  /** The latest change of any entity that has been reaped since. */
  #latestReaped: Touched | undefined = undefined;
  #log: Logged<E>[] = [];
  #logHead = 0;
  #synced: Term;
  #position = 0;
  #committed = 0;
  #owners: Owners;
  #newIncarnation = 0;
  /**
   * The cached digest, valid until more is committed. A pass over a million entities takes seconds.
   */
  #digested: { readonly committed: number; readonly sum: number } | undefined = undefined;
  /** The point-in-time views of this copy that backups or the journal are reading; usually none. */
  #frozen: readonly FrozenCopy<E>[] | undefined = undefined;
  /** The recent commits of each entity with tables. Any change of such an entity must be noted. */
  #recent: Map<EntityName, RecentCommits> | undefined = undefined;
  /** Only a node with a bucket sets a watcher. A full image removes it. */
  watcher: ChangeWatcher<E> | undefined = undefined;
  /** The largest size that the tables of one entity have had in this copy. */
  tableBytesMax = 0;
  /** On a primary, the states that some commits in the log lead to (`tips.ts`). */
  statesAfter: WeakMap<Commit, E> | undefined = undefined;

  /** Creates an empty copy at the start of a partition's first term (rule 19). */
  constructor(factory: EntityFactory<E>, genesis: string, term: Term, owner: ProcessId) {
    this.#factory = factory;
    this.#slots = new Slots(factory, this.calls, this.#ports);
    this.#genesis = genesis;
    this.#synced = term;
    this.#owners = { processes: [owner], position: 0, previous: [] };
    this.#lineage = new Lineage(term, 0);
  }

  /** Builds a copy from a full image. */
  static fromImage<E extends ReplicatedEntity<E>>(
    factory: EntityFactory<E>,
    image: CopyImage,
    { packedDigest, cold }: ReplayOptions = {},
  ): Copy<E> {
    const copy = new Copy(factory, image.genesis, image.synced, image.synced.process);
    copy.#packedDigest = packedDigest;
    copy.#ports.cold = cold;
    copy.#isReplaying = packedDigest !== undefined;
    copy.install(image);
    return copy;
  }

  /** Sets the journal to which every further change of this copy is written. */
  keepIn(journal: Journal | undefined, { cold, onPacking }: SlotPorts = {}): void {
    if (cold !== undefined) this.#ports.cold = cold;
    this.#ports.onPacking = onPacking;
    this.#journal = journal;
  }

  get genesis(): string {
    return this.#genesis;
  }
  /**
   * The term that this copy belongs to: it has installed the snapshot that this term started from.
   */
  get synced(): Term {
    return this.#synced;
  }
  /**
   * The last position of the replication stream that this copy has applied. Position 0 is the
   * term's initial snapshot.
   */
  get position(): number {
    return this.#position;
  }
  /**
   * All positions below this number are known to be committed, so 0 means not even the term's
   * snapshot. It never decreases within a term.
   */
  get committed(): number {
    return this.#committed;
  }
  get owners(): Owners {
    return this.#owners;
  }
  /**
   * The incarnation number that new entities start with. It exceeds that of every deleted entity
   * that this copy has permanently removed.
   */
  get newIncarnation(): number {
    return this.#newIncarnation;
  }
  /** This copy's term and its last position in that term. */
  get at(): StreamPosition {
    return { synced: this.#synced, position: this.#position };
  }
  /** The number of log entries that are not yet known to be committed. */
  get logLength(): number {
    return this.#log.length - this.#logHead;
  }
  get isEmpty(): boolean {
    return this.#slots.size === 0;
  }
  /**
   * Whether every position of this copy is known to be committed, and quorums no longer involve an
   * earlier owner set.
   */
  get isFullyCommitted(): boolean {
    return this.#committed > this.#position && this.#owners.previous.length === 0;
  }
  get entityCount(): number {
    return this.#slots.size;
  }
  get memory(): CopyMemory {
    return this.#slots.memory;
  }
  isCold(name: EntityName): boolean {
    return this.#slots.isCold(name);
  }
  /** Reads a few fields to pull this object into the CPU cache. The result has no meaning. */
  prefetch(): number {
    return this.calls.retryBytes + this.#logHead + this.#synced.number + this.#committed;
  }
  /** The names of all entities, including those that have only uncommitted changes. */
  entityNames(): IterableIterator<EntityName> {
    return this.#slots.names();
  }
  /** The entity's known-committed state. The caller must not change it. */
  entity(name: EntityName): E | undefined {
    return this.#slots.get(name)?.committed;
  }
  /** The size of the entity's committed state. An entity stored as bytes stays in that form. */
  stateBytes(name: EntityName): number {
    return this.#slots.stateBytes(name);
  }
  /**
   * The entity's committed state, for a brief read. An entity stored as bytes stays in that form.
   */
  glance(name: EntityName): E | undefined {
    return this.#slots.glance(name);
  }
  /**
   * The slot that holds the entity, or `undefined` if this copy lacks the entity. An entity stored
   * as bytes is decoded first.
   */
  slot(name: EntityName): Slot<E> | undefined {
    return this.#slots.get(name);
  }
  /** The entity's slot; `undefined` if the entity is missing or packed as bytes. */
  peek(name: EntityName): Slot<E> | undefined {
    return this.#slots.peek(name);
  }
  /** The entity's slot, which is created if this copy lacks the entity. */
  place(name: EntityName): Slot<E> {
    let slot = this.#slots.get(name);
    if (slot === undefined) {
      slot = new Slot(this.#synced, this.#position);
      this.#slots.set(name, slot);
    }
    return slot;
  }
  /**
   * A read-only view of the entities' slots. Using it does not decode entities that are stored as
   * bytes.
   */
  slots(): Pick<
    Slots<E>,
    "peek" | "image" | "awake" | "summary" | "summaries" | "storedBytes" | "touched" | "reapable"
  > {
    this.readPacked();
    return this.#slots;
  }
  /** Yields the committed state of every entity, except those that are packed into bytes. */
  *awake(): IterableIterator<E> {
    for (const [, { committed }] of this.slots().awake)
      if (committed !== undefined) yield committed;
  }
  /** The entries that are not yet known to be committed, in stream order. */
  log(): readonly Logged<E>[] {
    return this.#logHead === 0 ? this.#log : this.#log.slice(this.#logHead);
  }

  /**
   * Takes a point-in-time view of a primary's newest state, including the log, which lasts until it
   * is released. It costs a pass over the log.
   * @param grew called with the bytes that the view retains as the copy changes
   */
  freeze(grew: (bytes: number) => void): FrozenCopy<E> {
    const frozen = this.#freezeCommitted(grew);
    const ahead = new Map(this.log().map(({ commit, slot }) => [commit.entity, slot]));
    for (const [name, slot] of ahead) frozen.set(name, slot.newest);
    return frozen;
  }

  #freezeCommitted(grew: (bytes: number) => void): FrozenCopy<E> {
    this.readPacked();
    const latest = this.#latest;
    const touchedAt = latest?.touchedAt;
    const frozen = new FrozenCopy<E>({
      factory: this.#factory,
      slots: this.#slots,
      grew,
      isCurrent: () => this.#latest === latest && latest?.touchedAt === touchedAt,
      released: () => {
        const others = this.#frozen?.filter((other) => other !== frozen) ?? [];
        this.#frozen = others.length === 0 ? undefined : others;
      },
    });
    this.#frozen = [...(this.#frozen ?? []), frozen];
    return frozen;
  }

  /**
   * Lets every open point-in-time view of this copy save the entity's current state. Call this
   * before changing the entity's committed state.
   */
  #preserve(name: EntityName): void {
    if (this.#frozen !== undefined) for (const frozen of this.#frozen) frozen.preserve(name);
  }

  #advanceCalls(count: number): void {
    if (this.#frozen !== undefined) {
      for (const name of this.calls.aboutToForget(count)) this.#preserve(name);
    }
    this.calls.advance(count);
  }

  /**
   * An order-independent checksum of the known-committed entities, equal for equal sets of commits.
   */
  digest(): number {
    if (this.#digested?.committed === this.#committed) return this.#digested.sum;
    this.readPacked();
    let sum = this.#slots.storedSum;
    for (const [name, { committed }] of this.#slots.awake) {
      if (committed !== undefined) sum = addModulo(sum, digestPart(name, committed.digest));
    }
    this.#digested = { committed: this.#committed, sum };
    return sum;
  }

  /**
   * A checksum of the contents of the entities in bucket number `share`. Entity names are hashed
   * into `limits.contentShares` buckets.
   */
  contentOf(share: number): number {
    let sum = 0;
    for (const name of this.#slots.names()) {
      if (hashText(name) % limits.contentShares !== share) continue;
      const hash = this.#slots.stateHash(name);
      if (hash !== undefined) sum = addModulo(sum, digestPart(name, hash));
    }
    return sum;
  }

  /** Packs a limited number of the entities that have not been used since the last call. */
  passivate(users: Users): void {
    this.readPacked();
    packIdle(this.#slots, users);
    this.#dropRecentOfCold();
  }

  /** Packs the least recently used entities until `bytes` are freed, and returns how many were. */
  pack(bytes: number, users?: Users): number {
    return packLeastUsed(this.#slots, bytes, users);
  }

  /**
   * Evicts the oldest packed entities until they add up to `bytes`, and returns their size. Those
   * that the log does not hold yet are written to the journal, and leave memory once that is synced.
   */
  evict(bytes: number): number {
    if (this.#journal === undefined || this.#ports.cold === undefined) return 0;
    // An image that is being written gives its entities places, which saves writing them again.
    if (this.#journal.hasUnsyncedNews === true) return 0;
    this.readPacked();
    const entities: StoredEntity[] = [];
    const evicted = this.#slots.evict(bytes, entities);
    if (entities.length > 0) {
      this.#journal.write({ type: "evicted", committed: this.#committed, entities });
    }
    this.#dropRecentOfCold();
    return evicted;
  }

  /** Gives up the evictions that are under way, because the journal has lost them. */
  abandonEvictions(): void {
    this.#slots.abandonEvictions();
  }

  #dropRecentOfCold(): void {
    for (const name of this.#recent?.keys() ?? [])
      if (this.isCold(name)) this.#recent?.delete(name);
  }

  /** Replaces entities with the images that an eviction wrote at this point of the journal. */
  replayEviction({ committed, entities }: Eviction): void {
    this.advance(committed, []);
    for (const entity of entities) {
      const touched = this.#slots.touched(entity.name);
      assert(touched !== undefined, "only an entity of the copy is evicted");
      assert((this.peek(entity.name)?.pending ?? 0) === 0, "only committed state is evicted");
      this.#slots.store(entity, touched);
      this.#recent?.delete(entity.name);
    }
    this.#slots.compact();
  }

  /** Ends the replay from disk, and packs the entities that it had to decode. */
  endReplay(): void {
    this.#isReplaying = false;
    this.pack(Infinity);
    this.#slots.tidy();
  }

  /**
   * Computes the digests of the entities that a replay from disk left as bytes, and decodes those
   * that cannot stay in that form. Call this before any operation over all entities. Only the first
   * call does any work.
   */
  readPacked(): void {
    if (this.#packedDigest !== undefined) this.#slots.read(this.#packedDigest);
  }

  /**
   * During a replay, tries to store the commit as bytes instead of applying it. Returns whether it
   * did.
   */
  #stacks(commit: Commit, touched: Touched): boolean {
    if (!this.#isReplaying || commit.kind !== undefined) return false;
    const isStacked = this.#slots.stack(commit, touched);
    if (isStacked) this.#recent?.delete(commit.entity);
    return isStacked;
  }

  /**
   * Appends a commit at the next position. It stays in the log until `advance` passes it.
   * @param slot the slot of the commit's entity, if already known
   */
  append(commit: Commit, slot?: Slot<E>): void {
    this.#position++;
    if (commit.parts === undefined) this.#enter(commit, slot);
    else for (const part of commit.parts) this.#enter(part);
    this.#note(commit, undefined, undefined);
  }

  #enter(commit: Commit, slot: Slot<E> = this.place(commit.entity)): void {
    if (commit.kind === "reap") this.#noteReaping(slot);
    this.#touch(slot);
    slot.pending++;
    this.#log.push({ position: this.#position, commit, slot });
  }

  /**
   * Appends and applies a commit that is already known to be committed, as all earlier ones must
   * be. If it cannot be applied, this throws and changes nothing. It must not be a transaction.
   */
  appendCommitted(commit: Commit): void {
    const { entity: name } = commit;
    const known = this.#slots.get(name);
    const slot = known ?? new Slot<E>(this.#synced, this.#position + 1);
    if (commit.kind === "reap") {
      this.#noteReaping(slot);
      this.#position++;
      this.#touch(slot);
      this.#reap(name, slot, this.#position);
      this.#slots.delete(name);
      this.#committed = this.#position + 1;
      this.#note(commit, undefined, undefined);
      return;
    }
    this.appendCommittedTo(slot, commit);
    if (known === undefined) this.#slots.set(name, slot);
  }

  /**
   * Appends a commit that is already known to be committed, and applies it to the entity in `slot`.
   */
  appendCommittedTo(slot: Slot<E>, commit: Commit): void {
    this.#applyTo(slot, commit);
    this.#position++;
    this.#touch(slot);
    this.#noteChange(commit.entity, slot, commit);
    this.#committed = this.#position + 1;
    this.#note(commit, undefined, undefined);
  }

  /**
   * Appends an empty position and returns it. A linearizable read waits for such a position to be
   * committed.
   */
  appendBarrier(): number {
    this.#position++;
    this.#note(undefined, undefined, undefined);
    return this.#position;
  }

  /**
   * Appends a stream entry that advances the watermark, the time before which call deduplication
   * records count as expired.
   */
  appendWatermark({ time, deliveryDeadline }: Watermark): void {
    this.#position++;
    this.calls.set({ time, deliveryDeadline, position: this.#position });
    this.#note(undefined, undefined, { time, deliveryDeadline });
  }

  /** Appends a change of the owner set at the next position of the stream. */
  appendOwners(owners: Owners): void {
    this.#position++;
    this.#owners = owners;
    this.#note(undefined, owners, undefined);
  }

  /**
   * Drops the owner sets that were replaced up to this position, so quorums no longer need them
   * (rule 27).
   */
  dropSets(upTo: number): void {
    const owners = withoutSetsUpTo(this.#owners, upTo);
    if (owners === this.#owners) return;
    this.#owners = owners;
    this.#journal?.write({ type: "sets-dropped", position: upTo });
  }

  /** Applies one stream position that was read back from the journal. */
  replay({
    committed,
    commit,
    owners,
    watermark,
  }: Extract<JournalEntry, { type: "position" }>): void {
    if (commit !== undefined) {
      const isCommitted = committed > this.#position + 1 && this.#committed > this.#position;
      if (isCommitted && commit.parts === undefined) {
        this.#replayCommitted(commit);
        return;
      }
      this.append(commit);
    } else if (owners !== undefined) this.appendOwners(owners);
    else if (watermark !== undefined) this.appendWatermark(watermark);
    else this.appendBarrier();
    this.advance(committed, []);
  }

  #replayCommitted(commit: Commit): void {
    const touched = { touchedIn: this.#synced, touchedAt: this.#position + 1 };
    if (!this.#stacks(commit, touched)) {
      this.appendCommitted(commit);
      return;
    }
    this.#latest = touched;
    this.#position++;
    this.#committed = this.#position + 1;
  }

  #note(
    commit: Commit | undefined,
    owners: Owners | undefined,
    watermark: Watermark | undefined,
  ): void {
    if (this.#journal === undefined) return;
    const committed = this.#committed;
    this.#journal.write({ type: "position", committed, commit, owners, watermark });
  }

  /**
   * Marks all positions below `count` as committed, applies their commits, and adds the changed
   * entities to `touched`. If a commit cannot be applied, this throws and `committed` does not
   * move.
   */
  advance(count: number, touched: EntityName[]): void {
    if (count <= this.#committed) return;
    this.#applyLog(count, touched);
    if (this.#committed === 0) this.#lineage.inheritedIsCommitted();
    this.#committed = count;
    this.#owners = withoutCommittedSets(this.#owners, count);
    this.#advanceCalls(count);
  }

  /**
   * Makes this copy the snapshot that a new term starts from (rule 7). Its log moves to position 0,
   * to be committed in the new term.
   */
  inherit(term: Term, owners: Owners): void {
    const committed = this.#committed;
    this.#digested = undefined;
    this.#lineage.begin(term, this.#position, this.#committed);
    this.#log = this.log().map(({ commit, slot }) => ({ position: 0, commit, slot }));
    this.#logHead = 0;
    this.#synced = term;
    this.#position = 0;
    this.#committed = 0;
    this.#owners = owners;
    this.calls.set({ ...this.calls.watermark, position: 0 });
    this.#journal?.write({ type: "begin", committed, term, owners });
  }

  /**
   * Returns an image that brings another copy from position `have` up to date; a full image if that
   * position is unknown.
   */
  image(have: StreamPosition | undefined): CopyImage {
    const from = have && this.#lineage.sharedWith(have, this.#committed);
    const latest = this.#latest;
    // Usually nothing was touched since, and then this costs no pass.
    const hasNews = from === undefined || (latest !== undefined && touchedAfter(latest, from));
    if (!hasNews) return this.#imageWith([], from);
    const missed = this.#missedAfter(from);
    const image = this.#imageWith(this.#slots.images(from, missed), from);
    const entries = [...missed.values()].flat().map((commit) => ({ position: 0, commit }));
    return { ...image, log: [...entries, ...image.log] };
  }

  /** Whether this copy's history is known to lead through `at`. */
  includes(at: StreamPosition): boolean {
    return this.#lineage.includes(at, this.#position);
  }

  /** Whether the entities may differ from what they were at a position. This costs no pass. */
  hasChangedSince(at: StreamPosition): boolean {
    return !this.includes(at) || (this.#latest !== undefined && touchedAfter(this.#latest, at));
  }

  /**
   * The entities that may have changed after a position, including deleted ones. Returns `undefined`
   * if this copy cannot tell, because its history does not reach back or one of them was reaped.
   */
  changedSince(at: StreamPosition): EntityName[] | undefined {
    if (!this.hasChangedSince(at)) return [];
    const reaped = this.#latestReaped;
    if (!this.includes(at) || (reaped && touchedAfter(reaped, at))) return undefined;
    return [...this.#slots.touchedAfter(at)];
  }

  /** The commits of an entity with tables that may come after a position, if all are kept. */
  commitsSince(name: EntityName, at: StreamPosition): readonly Commit[] | undefined {
    return this.#recent?.get(name)?.after(at);
  }

  /** Adds saved state to the copy of a partition that has not begun to serve (rule 19). */
  load({ entities = [], commits = [], ...counters }: SavedPart): void {
    const image = this.#imageWith(entities, { ...this.at, committed: 0 });
    const { watermark: time = image.watermark.time, newIncarnation = image.newIncarnation } =
      counters;
    const log = commits.map((commit) => ({ position: 0, commit }));
    this.install({ ...image, log, newIncarnation, watermark: { ...image.watermark, time } });
  }

  /**
   * The commits that a copy at `from` may lack, for entities of which all those are kept. The
   * receiver applies them in one step, so their total size is limited.
   */
  #missedAfter(from: StreamPosition | undefined): ReadonlyMap<EntityName, readonly Commit[]> {
    const missed = new Map<EntityName, readonly Commit[]>();
    if (from === undefined) return missed;
    let room = recentLimits.bytesMax;
    for (const [name, recent] of this.#recent ?? []) {
      const commits = recent.after(from);
      if (commits === undefined) continue;
      missed.set(name, commits);
      for (const { delta } of commits) room -= delta.length;
      if (room < 0) break;
    }
    return missed;
  }

  /**
   * Updates an entity's size and recent commits after its committed state has changed.
   * @param commit the commit that was applied; none if the state was replaced
   */
  #noteChange(name: EntityName, slot: Slot<E>, commit?: Commit): void {
    this.#slots.changed(slot);
    const tableBytes = slot.committed?.tableBytes ?? 0;
    this.watcher?.changed(name, slot, tableBytes, commit);
    if (tableBytes < recentLimits.tableBytesMin) {
      this.#recent?.delete(name);
      return;
    }
    this.tableBytesMax = Math.max(this.tableBytesMax, tableBytes);
    const recent = (this.#recent ??= new Map<EntityName, RecentCommits>()).get(name);
    if (recent && commit && commit.kind !== "whole") recent.add(commit, slot, tableBytes);
    else this.#recent.set(name, new RecentCommits(slot));
  }

  /**
   * Returns a full image of this copy for the journal. It can be read gradually while the copy
   * keeps changing.
   */
  lazyImage(promised: Term | undefined): LazyImage {
    const frozen = this.#freezeCommitted(() => undefined);
    return {
      head: { type: "image", image: this.#imageWith([], undefined), promised },
      entities: frozen.takeImages([...this.#slots.names()]),
      packedBytes: this.memory.packedBytes,
      release: () => frozen.release(),
    };
  }

  #imageWith(entities: CopyImage["entities"], from: CopyImage["from"]): CopyImage {
    return {
      genesis: this.#genesis,
      synced: this.#synced,
      position: this.#position,
      committed: this.#committed,
      owners: this.#owners,
      newIncarnation: this.#newIncarnation,
      watermark: this.calls.watermark,
      entities,
      log: this.log().map(({ position, commit }) => ({ position, commit })),
      from,
    };
  }

  /** Whether the image can be applied on top of this copy. */
  canInstall({ from, synced, log }: CopyImage): boolean {
    if (from === undefined) return true;
    if (!sameTerm(this.#synced, from.synced) || this.#position < from.position) return false;
    return (sameTerm(synced, from.synced) || !this.#isPast(from)) && this.#fitsMissed(log);
  }

  /** Whether this copy holds the entities that an image's missed commits continue, without a gap. */
  #fitsMissed(log: readonly LogEntry[]): boolean {
    return log.every(({ commit: { kind, entity, writer, sequence } }, index) => {
      if (kind !== "missed" || log[index - 1]?.commit.entity === entity) return true;
      const slot = this.slot(entity);
      if (slot === undefined) return false;
      const known = slot.committed?.sequenceOf(writer) ?? 0;
      return known === 0 || sequence <= known + slot.pending + 1;
    });
  }

  /**
   * After an image could not be installed, returns the position from which to request a new
   * incremental image, or `undefined` if a full image is needed.
   */
  basisFor({ from, log }: CopyImage): StreamPosition | undefined {
    if (!this.#fitsMissed(log)) return undefined;
    return from !== undefined && this.#isPast(from) ? undefined : this.at;
  }

  /**
   * Whether this copy has applied commits beyond `position`, which it cannot undo. This happens
   * when it comes from a disk and the other owners continued without its last commits (rule 24).
   */
  #isPast({ position }: StreamPosition): boolean {
    return this.#committed > position + 1;
  }

  /**
   * Replaces this copy's contents with an image (rule 2). Entities that differ are overwritten, and
   * those that the sender lacks are dropped. Adds the changed entities to `touched`, and returns
   * true if that list may be incomplete.
   * @param promised the term that this process has promised, if above the image's term. It is
   *   journaled again, because a full image supersedes the earlier promises on disk.
   */
  install(image: CopyImage, touched: EntityName[] = [], promised?: Term): boolean {
    const { from } = image;
    // Decode first, as that may throw: unreadable bytes must not leave half a copy.
    const arrivals = image.entities.map((entity) => this.#decode(entity, from === undefined));
    this.#digested = undefined;
    const mayHaveEmpty = this.logLength > 0;
    const goesOn = sameTerm(this.#synced, image.synced);
    const known = goesOn ? Math.max(this.#committed, image.committed) : image.committed;
    if (from === undefined) {
      this.#slots = new Slots(this.#factory, this.calls, this.#ports);
      // Frozen views keep the old slots, which no longer change.
      this.#frozen = undefined;
      this.#recent = undefined;
      this.watcher = undefined;
      this.#latest = undefined;
      this.#latestReaped = undefined;
      this.calls.clear();
      this.#lineage.restart(image.synced, image.position);
    } else {
      this.#applyLog(from.committed, touched);
      this.#lineage.continueWith(from, image);
    }
    this.#genesis = image.genesis;
    this.#synced = image.synced;
    this.#position = image.position;
    this.#committed = image.committed;
    this.#owners = image.owners;
    this.#newIncarnation = image.newIncarnation;
    this.calls.set(image.watermark);
    for (const { slot } of this.log()) slot.pending--;
    for (const arrival of arrivals) {
      this.#installEntity(arrival);
      touched.push(arrival.name);
    }
    if (from === undefined) this.#slots.tidy();
    else this.#slots.compact();
    const journaled = this.#withPlacers(image);
    this.#installLog(image.log, touched);
    if (mayHaveEmpty) this.#dropEmptySlots();
    this.#journal?.write({ type: "image", image: journaled, promised });
    this.#advanceCalls(image.committed);
    this.advance(known, touched);
    return from === undefined;
  }

  /** Applies the missed commits in an image's log, and adopts the rest as the uncommitted log. */
  #installLog(log: readonly LogEntry[], touched: EntityName[]): void {
    this.#log = [];
    this.#logHead = 0;
    for (const { position, commit } of log) {
      const slot = this.place(commit.entity);
      this.#touch(slot);
      if (commit.kind === "reap") this.#noteReaping(slot);
      if (commit.kind === "missed") {
        this.#applyLogged(slot, commit);
        if (touched.at(-1) !== commit.entity) touched.push(commit.entity);
      } else {
        slot.pending++;
        this.#log.push({ position, commit, slot });
      }
    }
  }

  /** Decides whether an entity of an image will be stored or awake, and decodes it if necessary. */
  #decode(arrived: ImageEntity, isFull: boolean): Arrival<E> {
    const { name, summary } = arrived;
    const mayStore = isFull || this.peek(name) === undefined;
    if (mayStore && this.#isReplaying) return arrived;
    const image = bytesOf(arrived.image);
    if (mayStore && summary !== undefined) return { name, image, summary };
    const entity = this.#factory.decode(name, image);
    return mayStore && entity.mayBePacked
      ? { name, image, summary: entity.summary() }
      : { name, entity };
  }

  #installEntity(arrival: Arrival<E>): void {
    const { name } = arrival;
    this.#preserve(name);
    if ("entity" in arrival) {
      const slot = this.place(name);
      this.#touch(slot);
      slot.committed = arrival.entity;
      this.calls.note(name, slot);
      this.#noteChange(name, slot);
      return;
    }
    this.#latest = { touchedIn: this.#synced, touchedAt: this.#position };
    this.#slots.store(arrival, this.#latest);
    this.#recent?.delete(name);
    // Without decoding a large image, we must assume that it holds tables.
    const bytes = byteCountOf(arrival.image);
    this.watcher?.changed(name, this.#latest, bytes);
    if (bytes < recentLimits.tableBytesMin) return;
    this.tableBytesMax = Math.max(this.tableBytesMax, bytes);
    if (!isCold(arrival.image))
      (this.#recent ??= new Map()).set(name, new RecentCommits(this.#latest));
  }

  /** Lets the journal report where it puts an installed image's entities, so that evicting is free. */
  #withPlacers(image: CopyImage): CopyImage {
    if (this.#journal === undefined || this.#ports.cold === undefined) return image;
    const entities = image.entities.map((entity) => this.#slots.stored(entity.name) ?? entity);
    return { ...image, entities };
  }

  /** Drops entities whose only commits were discarded. */
  #dropEmptySlots(): void {
    for (const [name, slot] of this.#slots.awake) if (isEmpty(slot)) this.#slots.delete(name);
  }

  #noteReaping({ touchedIn, touchedAt }: Touched): void {
    const latest = this.#latestReaped;
    if (latest && touchedAfter(latest, { synced: touchedIn, position: touchedAt })) return;
    this.#latestReaped = { touchedIn, touchedAt };
  }

  #touch(slot: Slot<E>): void {
    slot.touchedAt = this.#position;
    // The term is usually the same, and the check saves a write to an old-generation object.
    if (slot.touchedIn !== this.#synced) slot.touchedIn = this.#synced;
    this.#latest = slot;
  }

  /**
   * Applies the log entries below position `count`. The log is shortened only afterwards, so a
   * failed attempt can be repeated.
   */
  #applyLog(count: number, touched: EntityName[]): void {
    const log = this.#log;
    let end = this.#logHead;
    for (; end < log.length; end++) {
      const { position, commit, slot } = log[end]!;
      if (position >= count) break;
      const isInTip = slot.isTipBrief && slot.pending === 1;
      if (commit.kind === "reap") this.#reap(commit.entity, slot, position);
      else if (!isInTip && !this.#stacks(commit, slot)) this.#applyLogged(slot, commit);
      touched.push(commit.entity);
    }
    for (; this.#logHead < end; this.#logHead++) {
      const { commit, slot } = log[this.#logHead]!;
      this.#leaveLog(commit.entity, slot);
    }
    if (end === log.length) {
      log.length = 0;
      this.#logHead = 0;
    } else if (end > 1024) {
      log.splice(0, end);
      this.#logHead = 0;
    }
  }

  /** Applies a commit for which the slot has already been touched. */
  #applyLogged(slot: Slot<E>, commit: Commit): void {
    this.#applyTo(slot, commit);
    this.#noteChange(commit.entity, slot, commit);
  }

  #applyTo(slot: Slot<E>, commit: Commit): void {
    this.#preserve(commit.entity);
    this.watcher?.beforeCommit(slot.committed);
    const known = this.statesAfter?.get(commit);
    if (known === undefined) {
      slot.committed ??= this.#factory.create(commit.entity);
      addCommit(slot.committed, commit);
    } else {
      slot.committed = known;
      this.statesAfter?.delete(commit);
    }
    this.calls.note(commit.entity, slot);
  }

  #leaveLog(name: EntityName, slot: Slot<E>): void {
    slot.pending--;
    if (slot.isTipBrief && slot.pending === 0) this.#adoptTip(name, slot);
    if (isEmpty(slot)) this.#slots.delete(name);
  }

  #adoptTip(name: EntityName, slot: Slot<E>): void {
    this.#preserve(name);
    slot.committed = slot.tip;
    slot.tip = undefined;
    slot.isTipBrief = false;
    this.#noteChange(name, slot);
    this.calls.note(name, slot);
  }

  /**
   * Permanently removes a deleted entity. Incremental snapshots cannot express removals, so any
   * copy that may still hold the entity then gets a full snapshot.
   */
  #reap(name: EntityName, slot: Slot<E>, position: number): void {
    this.#preserve(name);
    this.#newIncarnation = Math.max(this.#newIncarnation, (slot.committed?.incarnation ?? 0) + 1);
    slot.committed = undefined;
    this.#noteChange(name, slot);
    this.calls.note(name, slot);
    slot.endService();
    this.#lineage.shareFrom(position);
  }
}

/** Applies a commit of any kind to an entity. Returns false if it added nothing new. */
export function addCommit<E extends ReplicatedEntity<E>>(entity: E, commit: Commit): boolean {
  return commit.kind === "whole"
    ? entity.join(commit.chunks ?? commit.delta)
    : entity.apply(commit);
}

/**
 * Adapts a commit made in degraded service to the current state of `entity`, because the state that
 * it was based on may be gone (`ReplicatedEntity.refit`).
 */
export function refitCommit<E extends ReplicatedEntity<E>>(
  entity: E | undefined,
  commit: Commit,
): Commit {
  const delta = entity?.refit(commit);
  return delta === undefined ? commit : withDelta(commit, delta);
}

/** Whether the slot holds neither committed state nor pending commits. */
function isEmpty<E>({ committed, pending }: Slot<E>): boolean {
  return committed === undefined && pending === 0;
}
