/**
 * One process's replication state for one partition (`README.md`, "State"). It is shared by the
 * files that implement the protocol, and is private to this layer.
 */
import { assert } from "../model/assert.ts";
import type { NodeId, ProcessId } from "../model/ids.ts";
import { compareTerms, type Term } from "../model/term.ts";
import { forkWriter } from "../model/writer.ts";
import type {
  Owners,
  PartitionMessage,
  Standing,
  StreamPosition,
} from "../wire/replication-messages.ts";
import type { Election } from "./election/election.ts";
import type { Copy } from "./copy/copy.ts";
import type { Checksum } from "./keys/checksum.ts";
import type { Role, Serving } from "./effect.ts";
import { Fork } from "./copy/fork.ts";
import type { Handover } from "./primary/handover.ts";
import type { ReplicaOptions } from "./options.ts";
import { EffectBuffer } from "./effect-buffer.ts";
import { OwnDisk } from "./copy/journal.ts";
import { disksDecide, everyOwner, mayAgree, voiceOf } from "./owner-sets.ts";
import type { Leadership } from "./primary/leadership.ts";
import type { AnyEntity, ReplicatedEntity } from "./replicated-entity.ts";
import { limits, pledgeMs, timing } from "./timing.ts";

/** A comparison of copies that has not ended (`comparing.ts`). */
export interface Comparison {
  readonly checksum: Checksum;
  readonly beganAt: number;
  dueAt: number;
  /** On a follower, the primary's sums, once they have arrived. */
  expected: Extract<PartitionMessage, { type: "digest" }> | undefined;
}

export class PartitionState<E extends ReplicatedEntity<E> = AnyEntity> {
  readonly options: ReplicaOptions<E>;
  readonly self: ProcessId;
  readonly effects = new EffectBuffer();
  readonly disk: OwnDisk;
  table: readonly NodeId[];

  /** The id of the cluster bootstrap that began this partition's history; "" while unknown. */
  genesis = "";
  /** The highest term that this process has promised or followed. It never decreases (rule 1). */
  promised: Term | undefined;
  /**
   * The highest term number seen anywhere. It never decreases, and each election picks a number
   * above it.
   */
  highest = 0;
  copy: Copy<E> | undefined;
  /** The latest position that a primary has announced as kept. It outlasts that term (rule 23). */
  kept: StreamPosition | undefined;
  /**
   * Election promises that have not been sent yet. Each waits until the journal is on disk up to
   * its `mark`, so that the promise survives a crash (rule 28).
   */
  unsaid: {
    readonly mark: number;
    readonly to: ProcessId;
    readonly message: PartitionMessage;
  }[] = [];
  /** No election that counts on this process may end before this time (rule 37). */
  pledgedUntil: number;
  /** The term and owner set that a removed owner remembers after dropping its copy (rule 14). */
  remembered: { readonly synced: Term; readonly owners: readonly ProcessId[] } | undefined;
  /**
   * The process believed to be the primary, possibly this one; "" if unknown. It is only a hint.
   */
  primary: ProcessId = "";
  /**
   * Whether a later owner set is known to exclude this process, which then must not be a candidate
   * (rule 12).
   */
  excluded = false;
  /**
   * The process that has shown this one a later epoch. While it is set, the copy waits to be set aside,
   * and every message is ignored (rule 35).
   */
  supersededBy: ProcessId | undefined;
  /** Whether the primary has been heard from since the last periodic comparison of copies. */
  isFollowing = false;
  /**
   * Whether this follower can infer that everything it holds is committed, because it forms a
   * majority with the primary (rule 4).
   */
  infers = false;
  /**
   * Whether the fast path applies: there is a primary and the owners are not changing. Commits,
   * acknowledgments and reads then skip the election and ownership logic. Any other kind of event
   * recomputes this flag.
   */
  isSteady = false;
  /** How many shipments this follower has taken, so that it can check some of them. */
  shipmentCount = 0;

  leadership: Leadership<E> | undefined;
  handover: Handover | undefined;
  /** Whether the primary may still have to change the owner set to match the placement table. */
  isMoving = false;
  /**
   * The removed owners that must still keep their copies. Each maps to the log position that all
   * current owners must hold before it may drop its copy (rule 14).
   */
  readonly departed = new Map<ProcessId, number>();

  election: Election | undefined;
  /** When this process will next start an election; `Infinity` while there is a primary. */
  attemptAt = Infinity;
  /** Whether the next election is being delayed to let the disks of missing owners return. */
  awaitsDisks = false;
  /**
   * The number of election attempts that were not refused, since this process last followed or led.
   */
  attempts = 0;
  refusals = 0;
  /** After a refused election, no new one starts before this time. */
  refusedUntil = -Infinity;
  /**
   * Whether the next election must be a leap: a recovery election after most owners have died, in
   * which the processes that now have their disks vote for them (rule 28).
   */
  needsLeap = false;
  /** When this process last handed over the primary role. */
  gaveAwayAt = -Infinity;
  /** The process that most recently refused this process's candidacy. */
  refusedBy: ProcessId = "";
  /** The earliest time at which this process may request another snapshot. */
  needAt = -Infinity;
  /**
   * The earliest time at which this follower may again ask to be brought up to date. It asks when a
   * caller has seen a log position that it lacks.
   */
  catchUpAt = -Infinity;

  fork: Fork<E> | undefined;
  /**
   * A token that identifies the current period of degraded service, in which calls run without a
   * majority (rule 15). It is `undefined` at other times.
   */
  degraded: object | undefined;
  /** Since when the owners that are not judged lost have been no majority; otherwise `Infinity`. */
  cutOffSince = Infinity;
  forkAt = Infinity;
  /**
   * When this removed owner next asks for permission to drop its copy; `Infinity` if it is not
   * waiting for that.
   */
  askAt = Infinity;
  /**
   * How many times this removed owner has asked for permission to drop its copy. The interval
   * between requests grows with the count.
   */
  asked = 0;
  /** When this removed owner drops its copy; `Infinity` until the primary has dismissed it. */
  dropAt = Infinity;
  comparison: Comparison | undefined = undefined;

  constructor(options: ReplicaOptions<E>) {
    this.options = options;
    this.self = options.self;
    this.table = options.table;
    this.pledgedUntil = (options.startedAt ?? -Infinity) + pledgeMs;
    this.disk = new OwnDisk(options.journal);
  }

  /**
   * Makes `copy` this process's copy of the partition, and journals it.
   * @param isThere whether the journal already holds the copy
   */
  adopt(copy: Copy<E>, isThere = false): Copy<E> {
    this.copy = copy;
    copy.keepIn(this.options.journal, this.options);
    if (!isThere) this.writeImage({ isNews: true });
    return copy;
  }

  /** Drops this process's copy of the partition, and records that in the journal. */
  drop(): void {
    this.copy = undefined;
    this.writeImage();
  }

  /**
   * Writes the partition's full state to the journal, which makes all earlier entries unnecessary.
   */
  writeImage({ isNews = false } = {}): void {
    const { journal } = this.options;
    const { copy, promised } = this;
    if (journal === undefined) return;
    if (copy === undefined) journal.write({ type: "dropped", promised });
    else copy.writeImage(promised, isNews);
  }

  get sliceKeys(): number {
    return this.options.sliceKeys ?? limits.sliceKeys;
  }

  get isOwner(): boolean {
    return this.copy?.owners.processes.includes(this.self) ?? false;
  }

  /** Whether this process is one of `owners`, or has taken over the disk of one. */
  speaksForOne(owners: readonly ProcessId[]): boolean {
    return owners.some((owner) => voiceOf(owner, this.options.peers) === this.self);
  }

  /**
   * Whether a quorum must be formed from the owners' disks, because most members of an owner set
   * are proven dead (rule 28). Replaced sets that still count in quorums are checked too.
   */
  disksDecide({ processes, previous }: Owners): boolean {
    const { peers } = this.options;
    return (
      disksDecide(processes, peers) || previous.some((set) => disksDecide(set.processes, peers))
    );
  }

  /** Whether other owners may still depend on this process's copy (see `Replica.isNeeded`). */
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
    if (to !== this.self) this.effects.send(to, { type: "hello", standing: this.standing() });
  }

  see(term: Term | undefined): void {
    if (term !== undefined && term.number > this.highest) this.highest = term.number;
  }

  /** Promises to follow no term below this one. */
  promise(term: Term | undefined): void {
    assert(compareTerms(term, this.promised) >= 0, "rule 1: a promise is never lowered");
    this.promised = term;
  }

  /**
   * Starts degraded service if it is due: without a majority, commits go into a fork that is merged
   * later (rule 15).
   */
  beginDegraded(dueAt: number, now: number): void {
    if (now < dueAt || this.copy === undefined || this.degraded !== undefined) return;
    if (now - dueAt > timing.takeoverWaitMs) {
      // This process has stalled, so what it knows of the others is old. It waits once more.
      this.cutOffSince = now;
      return;
    }
    this.rebaseFork(false);
    this.degraded = {};
    // A fork that waits to be merged may have been merged in part, so its numbers must not be
    // reused.
    if (this.fork === undefined) this.fork = this.newFork();
    else this.fork.writer = forkWriter(this.options.random);
    this.forkAt = Infinity;
  }

  /** Ends degraded service, and schedules the merge of its commits (rule 17). */
  endDegraded(now: number): void {
    if (this.degraded === undefined) return;
    this.degraded = undefined;
    this.fork?.dropTips();
    if (this.fork?.commitCount === 0) this.fork = undefined;
    else this.forkAt = now;
  }

  /**
   * Adapts the fork to what has become of the log that it was built on (rule 33).
   * @param givesUp whether this process will never learn the fate of what is still in its log
   */
  rebaseFork(givesUp: boolean): void {
    if (this.fork === undefined || this.copy === undefined) return;
    const entities = this.fork.rebase(this.copy, givesUp, () => forkWriter(this.options.random));
    if (entities.length > 0) this.effects.emit({ type: "fork-rebased", entities });
  }

  /** Updates `cutOffSince`. Only the failure detector decides this, never the speed of a peer. */
  watchMajority(now: number): void {
    const { peers } = this.options;
    const owners = this.copy?.owners;
    const isCutOff = owners !== undefined && !mayAgree(owners, peers);
    this.cutOffSince = isCutOff ? Math.min(this.cutOffSince, now) : Infinity;
  }

  newFork(): Fork<E> {
    const { entities, forks, random, forkBudget } = this.options;
    return new Fork(entities, forks, forkWriter(random), forkBudget);
  }
}
