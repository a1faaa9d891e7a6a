/**
 * Orders the work after all nodes have restarted. The phases compete for the processor, and each
 * ends sooner if the next one waits. The order affects only speed, not correctness.
 *
 *   gathering nodes ──▶ elections ──▶ queued calls ──▶ full snapshots, replica comparisons
 *                       └─────── the "rush" ─────┘
 *
 * Elections wait for nodes that are still reading their disks. Otherwise the first two nodes would
 * lead every partition that they can, and add the other nodes one owner change at a time. Clients
 * are admitted when every partition has a primary. They are also admitted when elections stall,
 * because some partitions may be waiting for a missing disk.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Clock } from "../../platform/platform.ts";
import type { PeerStatusTable } from "../partitions/peer-status-table.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { Routes } from "./routes.ts";

/** Each phase of recovery after a restart ends once it has made no progress for this long. */
const waitMsMax = { gathering: 5_000, elections: 1_500, rush: 10_000 } as const;
/**
 * The election phase ends once this fraction of the partitions has a primary. The remaining
 * elections are assumed to have failed.
 */
const electedShare = 0.9;
/** If recovery stalls, clients are admitted this long after the wait for other nodes has ended. */
const standstillMs = 3_000;
/** The upper limit on all waiting after a restart, regardless of progress. */
const patienceMs = 30_000;

export interface RestartRecoveryOptions {
  readonly clock: Pick<Clock, "now">;
  readonly routes: Pick<Routes, "ledCount" | "partitionCount" | "placement">;
  readonly bootstrap: Pick<Bootstrap, "exists">;
  readonly peers: Pick<PeerStatusTable, "hasSpoken">;
  readonly settings: Readonly<Record<"minNodes", number>>;
  readonly disk: Pick<NodeDisk, "isRestored" | "readMs" | "owner">;
}

export class RestartRecovery {
  readonly #options: RestartRecoveryOptions;
  readonly #endsAt: number;
  /**
   * Whether this node restored data from its disk. If not, it cannot distinguish a restart from a
   * new cluster, so it delays only the admission of clients, not elections or copying.
   */
  readonly #isRestored: boolean;
  /**
   * How long a recovery phase may wait without progress: twice the time that this node took to read
   * its disk. Other nodes need about as long to read theirs, so a cluster with little data waits
   * only briefly.
   */
  readonly #waitMs: number;
  /** The other members that this node knew before it restarted. */
  readonly #members: readonly NodeId[];
  readonly #missing: Set<NodeId>;
  #ledCount = 0;
  /** The last time at which a former member came back. */
  #arrivedAt: number;
  /** The last time at which a former member came back or a partition got a primary. */
  #progressAt: number;
  #isOpen = false;

  constructor(options: RestartRecoveryOptions) {
    const { clock, disk } = options;
    this.#options = options;
    this.#progressAt = clock.now();
    this.#arrivedAt = this.#progressAt;
    this.#endsAt = this.#progressAt + patienceMs;
    this.#isRestored = disk.isRestored;
    this.#waitMs = disk.isRestored ? 2 * disk.readMs : 0;
    this.#members = disk.owner?.members.map(({ id }) => id) ?? [];
    this.#missing = new Set(this.#members);
  }

  /**
   * Whether this node postpones elections, because most partitions have no primary and more nodes
   * may come back.
   */
  get isGathering(): boolean {
    const { routes } = this.#options;
    if (!this.#lasts("gathering") || this.#ledCount > routes.partitionCount / 2) return false;
    // The placement decides which node is the first candidate, so it must include all members.
    const placedCount = routes.placement?.members.length ?? 1;
    return this.#missing.size > 0 || placedCount <= this.#members.length;
  }

  /**
   * Whether all nodes are back and elections are progressing, so that unfinished ones are slow
   * rather than failed.
   */
  get #isElecting(): boolean {
    if (!this.#lasts("elections") || this.#missing.size > 0) return false;
    return this.#ledCount < electedShare * this.#options.routes.partitionCount;
  }

  /**
   * Whether the nodes are still working off the backlog of a restart, so that a silent follower may
   * just be busy.
   */
  get isRush(): boolean {
    return this.#lasts("rush");
  }

  /**
   * Whether a replica's timeouts are suspended while the cluster recovers from a restart. If they
   * fired while nodes are merely busy, primaries would resend snapshots and refuse calls, and
   * candidates would disrupt each other's elections.
   */
  holdsTicks(isPrimary: boolean): boolean {
    return isPrimary ? this.isRush : this.isGathering || this.#isElecting;
  }

  /** Whether recovery has progressed far enough to admit clients. */
  get isOpen(): boolean {
    const now = this.#look();
    const backCount = 1 + this.#members.length - this.#missing.size;
    const isAlone = this.#isRestored && backCount === 1;
    // Others may have read more than this node, and so gather for longer.
    const gatherMs = Math.min(waitMsMax.gathering, isAlone ? this.#waitMs : Infinity);
    const areEnough = this.#missing.size === 0 || backCount >= this.#options.settings.minNodes;
    const isStill = areEnough && now >= this.#progressAt + gatherMs + standstillMs;
    this.#isOpen ||= isStill || this.#isAllLed || now >= this.#endsAt;
    return this.#isOpen;
  }

  /**
   * Whether copying a partition to a new owner must wait, because the cluster is still recovering
   * from a restart.
   * @param isWhole whether the new owner needs a full snapshot
   */
  holdsCopies(isWhole: boolean): boolean {
    return this.#isRestored && (!this.isOpen || (isWhole && this.isRush));
  }

  get #isAllLed(): boolean {
    return this.#ledCount === this.#options.routes.partitionCount;
  }

  #lasts(wait: keyof typeof waitMsMax): boolean {
    const now = this.#look();
    const since = wait === "gathering" ? this.#arrivedAt : this.#progressAt;
    return now < Math.min(since + waitMsMax[wait], since + this.#waitMs, this.#endsAt);
  }

  /** Records newly returned members and newly elected primaries, and returns the current time. */
  #look(): number {
    const { clock, routes, bootstrap, peers } = this.#options;
    const now = clock.now();
    if (now >= this.#endsAt) return now;
    const missedCount = this.#missing.size;
    for (const node of this.#missing) if (peers.hasSpoken(node)) this.#missing.delete(node);
    if (this.#missing.size < missedCount) this.#arrivedAt = now;
    if (routes.ledCount > this.#ledCount || this.#missing.size < missedCount || !bootstrap.exists) {
      this.#ledCount = routes.ledCount;
      this.#progressAt = now;
    }
    return now;
  }
}
