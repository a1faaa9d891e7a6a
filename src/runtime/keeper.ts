/** The hook of a feature that saves the cluster's state outside its nodes. */
import type { LatticeError } from "../model/error.ts";
import type { BootId, NodeId, PartitionId } from "../model/ids.ts";
import type { SavedPart } from "../replication/copy/images.ts";
import type { Replica } from "../replication/replica.ts";
import type { Entity } from "../state/entity.ts";
import type { RefusedMessage } from "../wire/messages.ts";

/** Decides with which state a cluster begins, which nodes belong to it, and how it ends. */
export interface Keeper {
  /** The feature strings that it adds to the node's handshakes. */
  readonly features: readonly string[];
  /** Whether `found` makes a claim that only one cluster can hold, and so rules out a second one. */
  readonly claims: boolean;
  /** Whether this node may ask a cluster that it cannot join to hand its state over. */
  readonly takesOver: boolean;
  /** Returns a refusal if this node must not link with one that states these feature strings. */
  refuse(features: readonly string[]): RefusedMessage | undefined;
  /**
   * Called whenever this node would create a cluster, and resolves to whether it may. It never
   * rejects.
   */
  found(founding: Founding): Promise<boolean>;
  /** Whether the cluster has ended its work for good, so that a leaving node has nothing to wait for. */
  isShutDown(): boolean;
  /** Whether no node that this one reaches owns a partition, so that all calls fail. */
  isStranded(): boolean;
  /**
   * Called when a leaving node has finished its work, and no other node stays or it is stranded.
   * Resolves to "stay" if one has joined meanwhile, and to an error if state is lost. It never rejects.
   * @param until when the node should have left, on the monotonic clock
   */
  close(until: number): Promise<"closed" | "stay" | LatticeError>;
}

/** Copies of partitions that are being filled, which nobody sees yet. */
export interface Filling {
  /** The replicas, by partition. The array has holes for the other partitions. */
  readonly replicas: readonly Replica<Entity>[];
  load(partition: PartitionId, part: SavedPart): void;
  /**
   * Resolves when the node can take more state.
   * @throws LatticeError if it has run out of memory or disk space
   */
  room(): Promise<void>;
}

/** The partitions of a cluster that this node is about to create. Once it reads `replicas`, it must do so or stop. */
export interface Founding extends Filling {
  /** The id that the cluster will have. */
  readonly genesis: string;
  /** Declares the state complete. A node that restarts before this starts with an empty folder. */
  finish(): Promise<void>;
}

/** A mark that a process syncs to its data folder, so that earlier copies of the folder can be told. */
export interface Stamp {
  readonly node: NodeId;
  readonly boot: BootId;
  /** Counts the stamps of that process. */
  readonly count: number;
  /** Set in a bucket's head if the disk had failed, so that the folder lacks what was saved. */
  readonly isUnwritten?: true;
}
