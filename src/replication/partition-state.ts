/**
 * What one process knows of one partition (`README.md`, "State"). The protocol has one file a topic
 * (following, taking over, leading, meeting, forking); this is the data they share. Private to this
 * layer.
 */
import type { NodeId, ProcessId } from "../model/ids.ts";
import type { Term } from "../model/term.ts";
import { forkWriter } from "../model/writer.ts";
import type { Owners, PartitionMessage, Standing } from "../wire/replication-messages.ts";
import type { Election } from "./election/election.ts";
import type { Copy } from "./copy/copy.ts";
import type { Role, Serving } from "./effect.ts";
import { Fork } from "./copy/fork.ts";
import type { Handover } from "./primary/handover.ts";
import type { ReplicaOptions } from "./options.ts";
import { Outlet } from "./outlet.ts";
import { OwnDisk } from "./copy/journal.ts";
import { disksDecide, everyOwner, voiceOf } from "./owner-sets.ts";
import type { Leadership } from "./primary/leadership.ts";
import type { AnyEntity, ReplicatedEntity } from "./replicated-entity.ts";

export class PartitionState<E extends ReplicatedEntity<E> = AnyEntity> {
  readonly options: ReplicaOptions<E>;
  readonly self: ProcessId;
  readonly outlet = new Outlet();
  readonly disk: OwnDisk;
  table: readonly NodeId[];

  /** Identity of the bootstrap that this partition's history began with; "" while unknown. */
  genesis = "";
  /** Highest term promised or followed; never lowered within one genesis. */
  promised: Term | undefined;
  /** Highest term number seen anywhere; outlives a change of genesis. */
  highest = 0;
  copy: Copy<E> | undefined;
  /** Promises that may be told once they are on disk (rule 28). */
  unsaid: {
    readonly mark: number;
    readonly to: ProcessId;
    readonly message: PartitionMessage;
  }[] = [];
  /** What is left of a copy that was dropped after its removal (rule 14). */
  remembered: { readonly synced: Term; readonly owners: readonly ProcessId[] } | undefined;
  /** Whom it follows or is; "" when it knows none. A hint. */
  primary: ProcessId = "";
  /** A later owner set without this process exists (rule 12). */
  excluded = false;
  /** Something of the primary's stream has come since the last slow round. */
  isFollowing = false;
  /** What this process and the primary hold is committed. */
  infers = false;
  /**
   * The owners follow their primary, and nobody moves. Until that changes, commits, what acknowledges
   * them and reads concern the stream alone, and none of the other rules has to be looked at. Noted
   * after every other event.
   */
  isSteady = false;

  leadership: Leadership<E> | undefined;
  handover: Handover | undefined;
  /** The owner set is on its way to the table's. */
  isMoving = false;
  /** Removed processes that are to be told that their copy is not needed, and since which position. */
  readonly departed = new Map<ProcessId, number>();

  election: Election | undefined;
  /** When to become a candidate; `Infinity` while there is a primary. */
  attemptAt = Infinity;
  /** That is so late because disks are missing. */
  awaitsDisks = false;
  /** Elections in a row that nobody refused, and that somebody refused. */
  attempts = 0;
  refusals = 0;
  /** While there are `refusals`: no new election before this time. */
  refusedUntil = -Infinity;
  /** Only a leap can win the next election (rule 28). */
  needsLeap = false;
  /** When this process last handed over. */
  gaveAwayAt = -Infinity;
  /** Who refused last. */
  refusedBy: ProcessId = "";
  /** When a snapshot may be asked for again. */
  needAt = -Infinity;
  /** When it may ask again for what somebody else has seen. */
  catchUpAt = -Infinity;

  fork: Fork<E> | undefined;
  /** Identity of the present degraded service; `undefined` when there is none (rule 15). */
  degraded: object | undefined;
  forkAt = Infinity;
  /** When a removed process asks who may dismiss it; `Infinity` while it is not waiting for that. */
  askAt = Infinity;
  /** How often it has asked. */
  asked = 0;
  /** When the copy of a removed process goes. */
  dropAt = Infinity;

  constructor(options: ReplicaOptions<E>) {
    this.options = options;
    this.self = options.self;
    this.table = options.table;
    this.disk = new OwnDisk(options.journal);
  }

  /** Has this copy from now on. @param isThere its disk holds it already */
  adopt(copy: Copy<E>, isThere = false): Copy<E> {
    this.copy = copy;
    if (!isThere) this.writeImage({ isNews: true });
    copy.keepIn(this.options.journal);
    return copy;
  }

  /** Has no copy any more. */
  drop(): void {
    this.copy = undefined;
    this.writeImage();
  }

  /** Writes all that there is down, so that nothing before is needed any more. */
  writeImage({ isNews = false } = {}): void {
    const { journal } = this.options;
    const { copy, promised } = this;
    if (journal === undefined) return;
    if (copy === undefined) journal.write({ type: "dropped", promised });
    else if (journal.writeLazily) journal.writeLazily(copy.lazyImage(promised), isNews);
    else journal.write({ type: "image", image: copy.image(undefined), promised });
  }

  get isOwner(): boolean {
    return this.copy?.owners.processes.includes(this.self) ?? false;
  }

  /** It is one of these, or goes on with the disk of one. */
  speaksForOne(owners: readonly ProcessId[]): boolean {
    return owners.some((owner) => voiceOf(owner, this.options.peers) === this.self);
  }

  /** Rule 28: of one of the sets that count, only disks can tell what it held. */
  disksDecide({ processes, previous }: Owners): boolean {
    const { peers } = this.options;
    return (
      disksDecide(processes, peers) || previous.some((set) => disksDecide(set.processes, peers))
    );
  }

  /** Others count on this copy (`Replica.isNeeded`). */
  get isNeeded(): boolean {
    const { copy, self, dropAt } = this;
    return copy !== undefined && dropAt === Infinity && everyOwner(copy.owners).includes(self);
  }

  get role(): Role {
    if (this.leadership !== undefined) return "primary";
    if (this.copy === undefined) return "absent";
    if (this.election !== undefined) return "candidate";
    return this.isOwner && !this.excluded ? "follower" : "removed";
  }

  get serving(): Serving {
    if (this.degraded !== undefined) return "degraded";
    if (this.leadership === undefined || this.handover?.isUnderWay === true) return undefined;
    return "primary";
  }

  standing(): Standing {
    return {
      promised: this.promised,
      synced: this.copy?.synced ?? this.remembered?.synced,
      position: this.copy?.position ?? 0,
      owners: this.copy?.owners.processes ?? this.remembered?.owners ?? [],
      primary: this.primary,
      genesis: this.genesis,
    };
  }

  hello(to: ProcessId): void {
    if (to !== this.self) this.outlet.send(to, { type: "hello", standing: this.standing() });
  }

  see(term: Term | undefined): void {
    if (term !== undefined && term.number > this.highest) this.highest = term.number;
  }

  /** Rule 15. */
  beginDegraded(): void {
    if (this.copy === undefined || this.degraded !== undefined) return;
    this.degraded = {};
    // A fork that waits to be merged may have been merged in part, so its numbers must not be
    // reused.
    if (this.fork === undefined) this.fork = this.newFork();
    else this.fork.writer = forkWriter(this.options.random);
    this.forkAt = Infinity;
  }

  /** Rule 17: the fork waits to be merged. */
  endDegraded(now: number): void {
    if (this.degraded === undefined) return;
    this.degraded = undefined;
    this.fork?.dropTips();
    if (this.fork?.commitCount === 0) this.fork = undefined;
    else this.forkAt = now;
  }

  newFork(): Fork<E> {
    return new Fork(this.options.entities, forkWriter(this.options.random));
  }
}
