/**
 * One process's replication state for one partition (`README.md`, "State"), shared by the
 * protocol's files (following, taking over, leading, meeting, forking). Private to this layer.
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

  /** The id of the cluster bootstrap that began this partition's history; "" while unknown. */
  genesis = "";
  /**
   * The highest term that this process has promised or followed. It never decreases, unless the
   * process joins a separately bootstrapped cluster (rules 1 and 20).
   */
  promised: Term | undefined;
  /**
   * The highest term number seen anywhere. It never decreases, and each election picks a number
   * above it.
   */
  highest = 0;
  copy: Copy<E> | undefined;
  /** Election promises that must not be sent until their journal mark is on disk (rule 28). */
  unsaid: {
    readonly mark: number;
    readonly to: ProcessId;
    readonly message: PartitionMessage;
  }[] = [];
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
  /** Whether the primary has been heard from since the last periodic comparison of copies. */
  isFollowing = false;
  /**
   * Whether this follower and the primary form a majority, so that everything the follower holds is
   * committed (rule 4).
   */
  infers = false;
  /**
   * Whether the fast path applies: there is a primary and the owners are not changing, so commits,
   * acknowledgments and reads skip the other rules. It is recomputed after every other event.
   */
  isSteady = false;

  leadership: Leadership<E> | undefined;
  handover: Handover | undefined;
  /** Whether the primary may still have to change the owner set to match the placement table. */
  isMoving = false;
  /**
   * The removed owners that await dismissal, each with the position that all owners must hold first
   * (rule 14).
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
  /** Whether the next election must be a leap, in which the disks of dead owners vote (rule 28). */
  needsLeap = false;
  /** When this process last handed over the primary role. */
  gaveAwayAt = -Infinity;
  /** The process that most recently refused this process's candidacy. */
  refusedBy: ProcessId = "";
  /** The earliest time at which this process may request another snapshot. */
  needAt = -Infinity;
  /**
   * The earliest time of the next request for a position that a caller has seen and this follower
   * lacks.
   */
  catchUpAt = -Infinity;

  fork: Fork<E> | undefined;
  /**
   * A token that identifies the current period of degraded service; `undefined` outside one (rule
   * 15).
   */
  degraded: object | undefined;
  forkAt = Infinity;
  /**
   * When this removed owner next asks to be dismissed; `Infinity` if it is not awaiting dismissal.
   */
  askAt = Infinity;
  /** How often this removed owner has asked to be dismissed. The interval grows with the count. */
  asked = 0;
  /** When this removed owner drops its copy; `Infinity` until the primary has dismissed it. */
  dropAt = Infinity;

  constructor(options: ReplicaOptions<E>) {
    this.options = options;
    this.self = options.self;
    this.table = options.table;
    this.disk = new OwnDisk(options.journal);
  }

  /**
   * Makes `copy` this process's copy of the partition, and journals it.
   * @param isThere whether the journal already holds the copy
   */
  adopt(copy: Copy<E>, isThere = false): Copy<E> {
    this.copy = copy;
    if (!isThere) this.writeImage({ isNews: true });
    copy.keepIn(this.options.journal);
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
    else if (journal.writeLazily) journal.writeLazily(copy.lazyImage(promised), isNews);
    else journal.write({ type: "image", image: copy.image(undefined), promised });
  }

  get isOwner(): boolean {
    return this.copy?.owners.processes.includes(this.self) ?? false;
  }

  /** Whether this process is one of `owners`, or has taken over the disk of one. */
  speaksForOne(owners: readonly ProcessId[]): boolean {
    return owners.some((owner) => voiceOf(owner, this.options.peers) === this.self);
  }

  /**
   * Whether an owner set that still counts has a dead majority, so that its disks must decide (rule
   * 28).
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
    if (to !== this.self) this.outlet.send(to, { type: "hello", standing: this.standing() });
  }

  see(term: Term | undefined): void {
    if (term !== undefined && term.number > this.highest) this.highest = term.number;
  }

  /**
   * Starts degraded service: without a majority, commits go into a fork that is merged later (rule
   * 15).
   */
  beginDegraded(): void {
    if (this.copy === undefined || this.degraded !== undefined) return;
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

  newFork(): Fork<E> {
    return new Fork(this.options.entities, forkWriter(this.options.random));
  }
}
