/**
 * Decides for which partitions this node keeps rows although another leads them, and how far it may
 * index those.
 *
 * Only a partition's *heir* keeps them: the owner that stands first in an election, and to which a
 * primary hands over. It indexes a key only after the primary has, so an `index` that hangs stops one
 * node. Both are ordered by *rounds*: each question to a primary ends one, and its answer vouches for
 * all that came before.
 */
import { nodeOf, type NodeId, type PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";

/** How long this node prepares for a partition after its primary has last offered it. */
const offerMs = 10_000;

/** What the primary of a partition has indexed. */
export interface Vouched {
  /** It has indexed the changes of all rounds below this one. */
  readonly changes: number;
  /** It has finished the builds of all rounds below this one. */
  readonly builds: number;
}

export const allVouched: Vouched = { changes: Infinity, builds: Infinity };
const noneVouched: Vouched = { changes: 0, builds: 0 };

export class Standby {
  round = 0;
  readonly #runtime: Runtime;
  readonly #vouched = new Map<NodeId, Vouched>();
  readonly #offeredAt = new Map<PartitionId, number>();
  #offerEpoch = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Ends old offers, and returns a number that rises whenever `isWanted` may change without a change of role. */
  epochNow(): number {
    const { platform, partitions, routes } = this.#runtime;
    const now = platform.clock.now();
    for (const [partition, at] of this.#offeredAt) {
      if (now < at + offerMs) continue;
      this.#offeredAt.delete(partition);
      this.#offerEpoch += 1;
    }
    return this.#offerEpoch + partitions.epoch + routes.epoch;
  }

  /** @param hasRows whether this node has begun to index the partition */
  isWanted(partition: PartitionId, hasRows: boolean): boolean {
    const { self, partitions, requests, routes } = this.#runtime;
    const replica = partitions.replica(partition);
    if (replica?.owners === undefined || replica.role === "removed") return false;
    const primary = nodeOf(replica.primary);
    // Rows outlast an election, which this node may win.
    if (replica.role !== "follower" || primary === "" || primary === self) return hasRows;
    if (this.#offeredAt.has(partition)) return true;
    const owners = replica.owners.processes.map(nodeOf);
    const followers = owners.filter((node) => node !== primary && requests.reaches(node));
    const heir = routes.ownersOf(partition).find((node) => followers.includes(node));
    // While an owner restarts, the followers of a lost primary would be too few to be searched.
    return heir === self && (hasRows || 2 * followers.length >= owners.length);
  }

  /** Notes that the primary of these partitions wants to hand them to this node. */
  offer(partitions: readonly PartitionId[]): void {
    const now = this.#runtime.platform.clock.now();
    if (partitions.some((partition) => !this.#offeredAt.has(partition))) this.#offerEpoch += 1;
    for (const partition of partitions) this.#offeredAt.set(partition, now);
  }

  /** The primary of a partition that this node follows, or "". */
  primaryOf(partition: PartitionId): NodeId {
    const { self, partitions } = this.#runtime;
    const primary = nodeOf(partitions.replica(partition)?.primary ?? "");
    return primary === self ? "" : primary;
  }

  vouchedFor(partition: PartitionId): Vouched {
    return this.#vouched.get(this.primaryOf(partition)) ?? noneVouched;
  }

  /** Notes a node's answer to the question that has begun a round. */
  vouch(node: NodeId, round: number, isBuilding: boolean): void {
    const builds = isBuilding ? (this.#vouched.get(node)?.builds ?? 0) : round;
    this.#vouched.set(node, { changes: round, builds });
  }
}
