/**
 * Settings with which a simulation makes a node's rare code paths common, where network faults and
 * crashes cannot ("buggify": FoundationDB; Zhou et al., SIGMOD 2021). Unused outside simulations.
 */
import type { Step, TaskEnd } from "../definition/tasks.ts";
import type { DampingRules } from "../membership/flap-damping.ts";
import type { ProcessId } from "../model/ids.ts";
import type { ReplicationMessage } from "../wire/replication-messages.ts";

/** One attempt of a task's step, about to run. */
export interface StepSite {
  readonly entity: string;
  readonly name: string;
  readonly step: Step;
  readonly body: (step: Step) => unknown;
}

export interface Buggify {
  /** Also checks the invariants that cost too much for production. */
  readonly checksAll?: boolean | undefined;
  /** Runs the bodies of tasks' steps, so that a test can observe or replace them. */
  readonly runStep?: ((site: StepSite) => unknown) | undefined;
  /** Is told the end of a task that no commit will show, because the same commit removes the task. */
  readonly onUnstoredEnd?: ((token: string, end: TaskEnd) => void) | undefined;
  /** How long a task that only waits stays in memory before it is suspended. */
  readonly taskIdleMs?: number | undefined;
  /** The rules that keep partitions away from a node that restarts too often. */
  readonly damping?: DampingRules | undefined;
  /** The size of the pieces in which a copy of a partition is sent. */
  readonly imagePieceBytes?: number | undefined;
  /** How many keys of a partition one step may visit. */
  readonly sliceKeys?: number | undefined;
  /** The size of the followers' tails at which a primary ships images. */
  readonly tailBytesMin?: number | undefined;
  /** The maximum number of snapshots in flight to one process. */
  readonly snapshotsUnderWayMax?: number | undefined;
  /** Packs every idle key right after its use and, with `coldKeys`, evicts it from memory. */
  readonly evictAlways?: boolean | undefined;
  /** Packs keys after one idle round even if they fit easily. Simulated clusters do so by default. */
  readonly packsEarly?: boolean | undefined;
  /** The memory that keys may take before they are packed and evicted. */
  readonly keyBudgetBytes?: number | undefined;
  /** Fetches cold keys ahead of their turns, as on a slow disk. */
  readonly fetchAlways?: boolean | undefined;
  /** How long the excerpts of indexed keys wait before they are written. */
  readonly excerptLingerMs?: number | undefined;
  /** How long a deleted entity is remembered. */
  readonly tombstoneMs?: number | undefined;
  /** How long an expired entity is kept before it is deleted. */
  readonly lapsedKeptMs?: number | undefined;
  /**
   * How long a partition remembers a call after its deadline. A lower value also makes the cleanup
   * more frequent.
   */
  readonly watermarkLagMs?: number | undefined;
  /**
   * Overrides the time after its commit within which an outbox call may be delivered. After that, a
   * majority of the owners must extend the deadline.
   */
  readonly deliveryWindowMs?: number | undefined;
  /**
   * The writers of past leadership terms are removed from an entity's version vector once it has
   * this many of them.
   */
  readonly retireAt?: number | undefined;
  /**
   * A collaborative text's edit history is discarded once its stored size exceeds three times its
   * content plus this many bytes.
   */
  readonly historyBytes?: number | undefined;
  /**
   * The batch size of the notices that tell a recipient which `ctx.send` calls are finished. It is
   * notified as soon as this many of its senders have finished calls.
   */
  readonly settledMin?: number | undefined;
  /** One in so many commits puts its sends into the outbox, although a note could take them. */
  readonly outboxEvery?: number | undefined;
  /** How often a node makes the commits that nobody waits for. */
  readonly housekeepingMs?: number | undefined;
  /** The most event deliveries in an outbox for one key. Its function may have 16 times as many. */
  readonly eventWindow?: number | undefined;
  /**
   * Fault injection: returns true to drop a batch of replication messages although the link is up.
   */
  readonly losesBatch?: ((batch: ReplicationMessage, to: ProcessId) => boolean) | undefined;
}
