import type { EntitySummary } from "../model/entity-summary.ts";
import type { EntityName, NodeId, PartitionId, ProcessId } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
import type { ColdPort } from "./keys/cold.ts";
import type { ForkBudget } from "./copy/fork-budget.ts";
import type { Journal } from "./copy/journal.ts";
import type { Peers } from "./peers.ts";
import type { EntityFactory, ForkRules, ReplicatedEntity } from "./replicated-entity.ts";

/** The settings and dependencies of a replica, which are fixed for its lifetime. */
export interface ReplicaOptions<E extends ReplicatedEntity<E>> {
  readonly partition: PartitionId;
  /** The id of this process. */
  readonly self: ProcessId;
  /**
   * When this process started. An earlier process of its node may have granted leases until then.
   * @default -Infinity
   */
  readonly startedAt?: number;
  readonly peers: Peers;
  readonly random: Random;
  readonly entities: EntityFactory<E>;
  readonly forks: ForkRules<E>;
  /** Whether something is due on an entity that another process's fork should not overwrite first. */
  holdsMerge?(entity: E): boolean;
  /** The budget that the forks of all replicas of this process share. Without it, a fork has no limit. */
  readonly forkBudget?: ForkBudget;
  /**
   * The nodes that the placement table initially names for this partition, the preferred primary
   * first.
   */
  readonly table: readonly NodeId[];
  /**
   * The configured number of owners per partition. A placement table that names fewer nodes may
   * come from a node that does not know the others yet. Under such a table, only dead or leaving
   * owners are removed. With 0, every table is trusted.
   * @default 0
   */
  readonly replicas?: number;
  /** @default limits.sliceKeys */
  readonly sliceKeys?: number | undefined;
  /** @default limits.tailBytesMin */
  readonly tailBytesMin?: number | undefined;
  /** @default limits.shipmentsPerCheck */
  readonly shipmentsPerCheck?: number | undefined;
  /** Paces snapshots, elections and handovers. Without it, none of them is delayed. */
  readonly flow?: Flow;
  /** The journal that persists the copy. Without it, the copy is only in memory. */
  readonly journal?: Journal;
  /** Reads back what the journal wrote. Without it, no entity leaves memory. */
  readonly cold?: ColdPort;
  /** Called when an awake entity has read pages of a table. It must not use the replica. */
  readonly onGrowth?: (bytes: number) => void;
  /**
   * Called when an awake entity is packed, and when a packed or cold one wakes. It is not called for
   * the entities of an installed image, and must not use the replica.
   */
  readonly onPacking?: (name: EntityName, summary: EntitySummary, isPacked: boolean) => void;
  /** Called just before an entity that has changed is packed. It must not use the replica. */
  onPackedChange?(this: void, entity: E): void;
  /** Called when the committed state of an entity has changed. It must not use the replica. */
  readonly onChange?: (name: EntityName) => void;
  /**
   * Disables the steady-state fast path, so that tests can check that both paths behave the same.
   * @default false
   */
  readonly shunsShortcut?: boolean;
}

/**
 * Flow control, by which the driver delays snapshots, elections and handovers. It affects only
 * their timing.
 */
export interface Flow {
  /**
   * Whether outgoing data for the process is still queued or on its way. If so, a missing reply is
   * no sign of failure, and another snapshot would only queue behind the first.
   */
  isSending(to: ProcessId): boolean;
  /** When a piece of an image of this partition last left or reached this process. */
  lastPieceAt(): number;
  /**
   * Whether a future owner may be sent its copy now. If not, the driver calls `peersChanged` later.
   * @param isWhole whether it needs a full copy, as it is not known to have an older one
   */
  mayInvite(to: ProcessId, isWhole: boolean): boolean;
  /**
   * Whether this process may schedule its candidacy in an election now. If not, the driver calls
   * `peersChanged` later.
   */
  mayStand(): boolean;
  /** Whether a due handover to this process may begin now. If not, the driver calls `peersChanged` later. */
  mayHandOver(to: ProcessId): boolean;
}
