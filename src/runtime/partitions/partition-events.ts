/** What the partitions of a process report to, and need from, the rest of its node. */
import type { LatticeError } from "../../model/error.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName, PartitionId, ProcessId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { ForkNews, RoleChange } from "../../replication/effect.ts";
import type { Entity } from "../../state/entity.ts";
import type { LeaseMessage, LeaseRequestMessage } from "../../wire/messages.ts";
import type { ReplicationMessage } from "../../wire/replication-messages.ts";
import type { LinkRoom } from "./replication-sender.ts";

export interface PartitionEvents {
  /** Called when this process starts or stops serving a partition, or learns of a new primary. */
  roleChanged(partition: PartitionId, change: RoleChange): void;
  /** Called when the visible state of these entities has changed. */
  committed(partition: PartitionId, entities: readonly EntityName[]): void;
  /** Called when this process has committed a change to an entity without needing any follower. */
  committedAlone(partition: PartitionId, entity: Entity): void;
  /**
   * Called when the local copy of a partition has been replaced, so any of its entities may have
   * changed.
   */
  replaced(partition: PartitionId): void;
  /** Called from inside a replica when an entity has been packed, or is no longer packed. */
  packing(
    partition: PartitionId,
    name: EntityName,
    summary: EntitySummary,
    isPacked: boolean,
  ): void;
  /** Called from inside a replica just before an entity that has changed is packed. */
  packedChange(partition: PartitionId, entity: Entity): void;
  /** Called from inside a replica, on every owner, when an entity's committed state has changed. */
  copyChanged(partition: PartitionId, name: EntityName): void;
  /** Whether a process is ready to be handed a partition. If not, `Partitions.look` is called later. */
  isReady(partition: PartitionId, to: ProcessId): boolean;
  ownersChanged(partition: PartitionId): void;
  /** Called with news of the changes that were made in degraded service. */
  fork(partition: PartitionId, news: ForkNews): void;
  reaped(count: number): void;
  /**
   * Called when the local copy differs from the primary's at the same log position. This is a
   * defect, and the copy is being replaced.
   */
  diverged(partition: PartitionId, primary: ProcessId): void;
  /** Called with the latest timestamp among the commits just received from a process. */
  stamped(from: ProcessId, time: HybridTime): void;
  /** Whether calls are waiting on this node for the partition to be served. */
  isAwaited(partition: PartitionId): boolean;
  roomFor(to: ProcessId): LinkRoom;
  /** Sends a message to a process, or returns the error that prevents it. */
  send(to: ProcessId, message: ReplicationMessage): LatticeError | undefined;
  /** Sends a message that must not wait behind data. */
  sendAboutLeases(to: ProcessId, message: LeaseRequestMessage | LeaseMessage): void;
}
