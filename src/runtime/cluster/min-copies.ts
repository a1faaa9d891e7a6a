/**
 * Enforces the number of copies that `minNodes` promises. The node that creates a cluster is at
 * first the only owner of every partition (rule 19 of `replication/README.md`). It neither serves
 * nor hands over a partition until the partition has as many owners as it took nodes to create the
 * cluster, or `replicas`. No node is ready before its own partitions have `min(minNodes, replicas)`.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";
import type { Partitions } from "../partitions/partitions.ts";
import type { Routes } from "./routes.ts";

const lookMs = 20;
/**
 * A starting node stops waiting for missing copies after this long without progress, so that it can
 * serve its other partitions.
 */
const standstillMs = 30_000;

export interface MinCopiesOptions {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "now">;
  readonly timers: Pick<Timers, "after">;
  readonly settings: Readonly<Record<"minNodes" | "replicas" | "partitionCount", number>>;
  readonly routes: Pick<Routes, "placement">;
  readonly partitions: () => Pick<Partitions, "replica" | "look">;
}

export class MinCopies {
  readonly #options: MinCopiesOptions;
  #wanted: number;
  /**
   * The partitions that this process created and that have not yet reached the minimum number of
   * copies.
   */
  readonly #held = new Set<PartitionId>();
  #hasShare: boolean;
  #lackingCount = Infinity;
  #progressAt = Infinity;

  constructor(options: MinCopiesOptions) {
    this.#options = options;
    this.#wanted = Math.min(options.settings.minNodes, options.settings.replicas);
    this.#hasShare = this.#wanted === 1;
  }

  /**
   * Blocks each partition's calls and handovers until it has enough copies. Call this just before
   * creating the cluster.
   * @param quorum how many nodes it took to create the cluster. If this node is cut off before that
   *   many have copies, the others may create another, so it must not have answered anything.
   */
  founding(quorum: number): void {
    this.#wanted = Math.min(quorum, this.#options.settings.replicas);
    this.#hasShare = this.#wanted === 1;
    if (this.#wanted === 1) return;
    const { partitionCount } = this.#options.settings;
    for (let partition = 0; partition < partitionCount; partition++) this.#held.add(partition);
    this.#lookLater();
  }

  /** Call this when the node gives up the cluster that it has created. */
  abandon(): void {
    this.#held.clear();
  }

  /**
   * Whether a new partition's calls and handovers must still wait for it to reach the minimum
   * number of copies.
   */
  holds(partition: PartitionId): boolean {
    return this.#held.size > 0 && this.#held.has(partition);
  }

  /**
   * Whether this node can stop waiting for its partitions to be replicated: either they have the
   * minimum number of copies, or copying has stalled. Read this only while at least `minNodes`
   * nodes are alive.
   */
  get hasShare(): boolean {
    if (this.#hasShare) return true;
    const now = this.#options.clock.now();
    const lackingCount = this.#countLacking();
    if (lackingCount < this.#lackingCount) {
      this.#lackingCount = lackingCount;
      this.#progressAt = now;
    }
    this.#hasShare = lackingCount === 0 || now >= this.#progressAt + standstillMs;
    return this.#hasShare;
  }

  #countLacking(): number {
    const { self, routes, settings } = this.#options;
    const { placement } = routes;
    if (placement === undefined || placement.members.length < settings.minNodes) {
      return settings.partitionCount;
    }
    let count = 0;
    for (let partition = 0; partition < settings.partitionCount; partition++) {
      const isShare = this.holds(partition) || placement.ownersOf(partition).includes(self);
      if (isShare && !this.#hasCopies(partition)) count += 1;
    }
    return count;
  }

  /**
   * Whether a partition has enough owners and no owner change in progress. During a change, the new
   * owners may be unable to take over without the old ones.
   */
  #hasCopies(partition: PartitionId): boolean {
    const owners = this.#options.partitions().replica(partition)?.owners;
    return owners?.previous.length === 0 && owners.processes.length >= this.#wanted;
  }

  #lookLater(): void {
    this.#options.timers.after(lookMs, () => {
      for (const partition of this.#held) {
        if (!this.#hasCopies(partition)) continue;
        this.#held.delete(partition);
        this.#options.partitions().look(partition);
      }
      if (this.#held.size > 0) this.#lookLater();
    });
  }
}
