/**
 * Settings with which a simulation makes a node's rare code paths common, where network faults and
 * crashes cannot ("buggify": FoundationDB; Zhou et al., SIGMOD 2021). Unused outside simulations.
 */
import type { DampingRules } from "../membership/flap-damping.ts";
import type { ProcessId } from "../model/ids.ts";
import type { ReplicationMessage } from "../wire/replication-messages.ts";

export interface Buggify {
  /**
   * The cluster format that nodes start in, as if they had replaced nodes of an earlier release.
   */
  readonly format?: 8 | 9 | undefined;
  /** The rules that keep partitions away from a node that restarts too often. */
  readonly damping?: DampingRules | undefined;
  /** The size of the pieces in which a copy of a partition is sent. */
  readonly imagePieceBytes?: number | undefined;
  /** The maximum number of snapshots in flight to one process. */
  readonly snapshotsUnderWayMax?: number | undefined;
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
   * Overrides how long after its commit an outbox call may be delivered, before a majority must
   * extend the delivery deadline.
   */
  readonly deliveryWindowMs?: number | undefined;
  /** An entity retires its ended terms once it refers to this many terms. */
  readonly retireAt?: number | undefined;
  /** A short text starts a fresh document once its history reaches this size. */
  readonly historyBytes?: number | undefined;
  /** Targets are notified of settled sends once this many senders have finished. */
  readonly settledMin?: number | undefined;
  /** The maximum number of event deliveries in an entity's outbox, per subscribing function. */
  readonly eventWindow?: number | undefined;
  /**
   * Fault injection: returns true to drop a batch of replication messages although the link is up.
   */
  readonly losesBatch?: ((batch: ReplicationMessage, to: ProcessId) => boolean) | undefined;
}
