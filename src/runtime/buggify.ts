/**
 * What a simulation changes inside a node, where faults of the network and crashes do not reach:
 * rare paths become common ("buggify": FoundationDB; Zhou et al., SIGMOD 2021). Unused outside
 * simulations.
 */
import type { DampingRules } from "../membership/flap-damping.ts";
import type { ProcessId } from "../model/ids.ts";
import type { ReplicationMessage } from "../wire/replication-messages.ts";

export interface Buggify {
  /** Nodes begin in this format, as if they had replaced those of an earlier release. */
  readonly format?: 8 | 9 | undefined;
  /** After how many restarts nodes take no partitions, and for how long. */
  readonly damping?: DampingRules | undefined;
  /** Copies of partitions are sent in pieces of so many bytes. */
  readonly imagePieceBytes?: number | undefined;
  /** Most snapshots in flight to one process. */
  readonly snapshotsUnderWayMax?: number | undefined;
  /** Deleted entities are forgotten after so many milliseconds. */
  readonly tombstoneMs?: number | undefined;
  /** Expired entities are deleted after so many milliseconds. */
  readonly lapsedKeptMs?: number | undefined;
  /** Partitions forget calls that ended so many milliseconds ago, and look for them more often. */
  readonly watermarkLagMs?: number | undefined;
  /**
   * How long after its commit a sent call may be delivered without a majority extending the time.
   */
  readonly deliveryWindowMs?: number | undefined;
  /** An entity retires ended terms once it names so many. */
  readonly retireAt?: number | undefined;
  /** A short text with so much history starts a fresh document. */
  readonly historyBytes?: number | undefined;
  /** Targets are told once so many senders are done. */
  readonly settledMin?: number | undefined;
  /** Events of an entity have so many calls in its outbox, for each function that follows. */
  readonly eventWindow?: number | undefined;
  /** Whether to lose a batch of replication messages to one process although the link is up. */
  readonly losesBatch?: ((batch: ReplicationMessage, to: ProcessId) => boolean) | undefined;
}
