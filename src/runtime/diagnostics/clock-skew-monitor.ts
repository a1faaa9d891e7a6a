/**
 * Reports clocks that are wrong. The cluster's time does not follow any node's wall clock, so a
 * wrong wall clock shows only by comparing the two.
 */
import { clockSkewMsMax, type ClusterClock } from "../../membership/clock/cluster-clock.ts";
import type { NodeId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Clock } from "../../platform/platform.ts";
import type { EventPublisher } from "./event-publisher.ts";

/**
 * How often a clock that is still wrong is reported again, for the benefit of new event readers.
 */
const repeatMs = 60_000;
/** The maximum number of nodes remembered as having sent timestamps from the future. */
const sendersMax = 64;

export interface ClockSkewMonitorOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly clusterClock: ClusterClock;
  readonly events: EventPublisher;
}

export class ClockSkewMonitor {
  toldCount = 0;
  readonly #options: ClockSkewMonitorOptions;
  /** The wall clock's skew in the last report, or 0 if the clock was correct. */
  #wallToldMs = 0;
  #wallToldAt = 0;
  /** When each node was last reported for sending a timestamp from the future. */
  readonly #stampsToldAt = new Map<NodeId, number>();

  constructor(options: ClockSkewMonitorOptions) {
    this.#options = options;
  }

  /**
   * How many milliseconds the wall clock was ahead of cluster time when last reported; 0 while the
   * skew is within tolerance.
   */
  get wallSkewMs(): number {
    return this.#wallToldMs;
  }

  /**
   * Compares the wall clock with cluster time. Reports when they are too far apart, and when they
   * agree again.
   */
  look(): void {
    const { clock, clusterClock } = this.#options;
    const now = clock.now();
    const aheadMs = clock.wallNow() - clusterClock.read(now);
    const isWrong = Math.abs(aheadMs) > clockSkewMsMax;
    const wasWrong = this.#wallToldMs !== 0;
    const hasMoved = Math.abs(aheadMs - this.#wallToldMs) > clockSkewMsMax;
    if (isWrong ? !hasMoved && now - this.#wallToldAt < repeatMs : !wasWrong) return;
    this.#wallToldMs = isWrong ? aheadMs : 0;
    this.#wallToldAt = now;
    this.#tell("wall", this.#options.self, aheadMs);
  }

  /** Reports that this node's cluster time was off by `aheadMs` and has been corrected. */
  clockSet(aheadMs: number): void {
    this.#tell("cluster", this.#options.self, aheadMs);
  }

  /**
   * Passes another node's timestamp to the cluster clock, and reports it if it lies too far in the
   * future.
   */
  observe(node: NodeId, time: HybridTime): void {
    const { clock, clusterClock } = this.#options;
    const now = clock.now();
    const aheadMs = clusterClock.observe(time, now);
    if (aheadMs === 0) return;
    if (now - (this.#stampsToldAt.get(node) ?? -Infinity) < repeatMs) return;
    // Re-inserted, so that the oldest comes first.
    this.#stampsToldAt.delete(node);
    for (const oldest of this.#stampsToldAt.keys()) {
      if (this.#stampsToldAt.size < sendersMax) break;
      this.#stampsToldAt.delete(oldest);
    }
    this.#stampsToldAt.set(node, now);
    this.#tell("stamp", node, aheadMs);
  }

  #tell(source: "wall" | "cluster" | "stamp", node: NodeId, aheadMs: number): void {
    this.toldCount += 1;
    this.#options.events.tell({ type: "clock.skew", source, node, aheadMs: Math.round(aheadMs) });
  }
}
