/**
 * After a crash of everybody, several things want the processor, and each is over sooner if the next one
 * waits. Nothing but the pace depends on this.
 *
 *   gathering ──▶ elections ──▶ the calls that have waited ──▶ whole copies, comparisons
 *                 └────────────── the rush ──────────────┘
 *
 * Elections wait for the nodes that are still reading: else the first two would lead all that they can,
 * and take the others in one change at a time. Clients are let in when every partition is led, or when no
 * more come to be: others may wait for a missing disk.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Clock } from "../../platform/platform.ts";
import type { PeerBook } from "../partitions/peer-book.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { Routes } from "./routes.ts";

/** How long each wait lasts after the last progress, at most. */
const waitMsMax = { gathering: 5_000, elections: 1_500, rush: 10_000 } as const;
/** Elections that are left beyond this share of the partitions have failed, and are few. */
const electedShare = 0.9;
/** Clients wait so much longer than the gathering. */
const standstillMs = 3_000;
/** Whatever happens. */
const patienceMs = 30_000;

export interface RestartRecoveryOptions {
  readonly clock: Pick<Clock, "now">;
  readonly routes: Pick<Routes, "ledCount" | "partitionCount" | "placement">;
  readonly bootstrap: Pick<Bootstrap, "exists">;
  readonly peers: Pick<PeerBook, "hasSpoken">;
  readonly settings: Readonly<Record<"minNodes", number>>;
  readonly disk: Pick<NodeDisk, "isRestored" | "readMs" | "owner">;
}

export class RestartRecovery {
  readonly #options: RestartRecoveryOptions;
  readonly #endsAt: number;
  /** With a blank disk it cannot tell a comeback from a new cluster: only clients wait then. */
  readonly #isRestored: boolean;
  /** Others read about as long, and calls pile up meanwhile. With little data nothing waits. */
  readonly #waitMs: number;
  /** The members of its last life, and those of them that are not back. */
  readonly #members: readonly NodeId[];
  readonly #missing: Set<NodeId>;
  #ledCount = 0;
  /** When a node came back last. */
  #arrivedAt: number;
  /** The same, or when a partition got a leader. */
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

  /** Most partitions have no leader, and more nodes may come: this one stands for no election. */
  get isGathering(): boolean {
    const { routes } = this.#options;
    if (!this.#lasts("gathering") || this.#ledCount > routes.partitionCount / 2) return false;
    // The placement says who stands first.
    const placedCount = routes.placement?.members.length ?? 1;
    return this.#missing.size > 0 || placedCount <= this.#members.length;
  }

  /** All are back and elections are being won: the others are slow, and have not failed. */
  get #isElecting(): boolean {
    if (!this.#lasts("elections") || this.#missing.size > 0) return false;
    return this.#ledCount < electedShare * this.#options.routes.partitionCount;
  }

  /** All nodes are behind with their work, so that silence says nothing about a follower. */
  get isRush(): boolean {
    return this.#lasts("rush");
  }

  /**
   * Whether the timeouts of a replica have to wait. A primary would repeat snapshots and refuse calls, and
   * candidates would take promises from each other, which makes everybody slower still.
   */
  holdsTicks(isPrimary: boolean): boolean {
    return isPrimary ? this.isRush : this.isGathering || this.#isElecting;
  }

  /** Clients may come in. */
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

  /** Whether copies for new owners have to wait. @param isWhole for one that has nothing yet */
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

  /** Notes what progress there is. @returns the time */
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
