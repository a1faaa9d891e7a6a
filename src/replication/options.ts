import type { NodeId, PartitionId, ProcessId } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
import type { Journal } from "./copy/journal.ts";
import type { Peers } from "./peers.ts";
import type { EntityFactory, ReplicatedEntity } from "./replicated-entity.ts";

/** Fixed for the life of a replica. */
export interface ReplicaOptions<E extends ReplicatedEntity<E>> {
  readonly partition: PartitionId;
  /** This process. */
  readonly self: ProcessId;
  readonly peers: Peers;
  readonly random: Random;
  readonly entities: EntityFactory<E>;
  /** The table's owners of this partition, first one first; `tableChanged` tells of later ones. */
  readonly table: readonly NodeId[];
  /**
   * Owners in a table when there are enough nodes. A shorter table that lacks an owner whom nobody
   * holds dead comes from a node that does not know the others yet, so it does not drop that owner.
   * 0: every table is believed.
   * @default 0
   */
  readonly replicas?: number;
  /** @default nothing is held back */
  readonly flow?: Flow;
  /** Where to write down what the copy holds. @default nowhere */
  readonly journal?: Journal;
  /**
   * Every message is held against all rules, also where it can concern the stream alone. What happens
   * is the same, which the tests compare.
   * @default false
   */
  readonly shunsShortcut?: boolean;
}

/** How the driver paces snapshots, elections and handovers; nothing but the pace depends on its answers. */
export interface Flow {
  /**
   * What was sent to this process is still leaving. Then its silence says nothing, and another
   * snapshot would only queue behind the first.
   */
  isSending(to: ProcessId): boolean;
  /**
   * A process that is to be an owner may be sent a copy now; if not, `peersChanged` tells when.
   * @param isWhole it is not known to have an older one
   */
  mayInvite(to: ProcessId, isWhole: boolean): boolean;
  /** Its turn in an election may be fixed now; if not, `peersChanged` tells when. */
  mayStand(): boolean;
  /** A handover that is due may begin now; if not, `peersChanged` tells when. */
  mayHandOver(): boolean;
}
