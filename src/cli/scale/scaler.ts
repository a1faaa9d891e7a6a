/**
 * Decides when a machine gains or loses a node. It is pure: the time and the load are passed in.
 */
import { nodesWanted, type Demand } from "../../views/nodes-wanted.ts";

export interface ScaleRules {
  /** The minimum number of nodes on this machine. */
  readonly min: number;
  readonly max: number;
  /** How long the load must stay low before a node is removed. */
  readonly downAfterMs: number;
  /** The number of copies that the cluster keeps of each key. */
  readonly replicas: number;
  readonly minNodes: number;
}

/**
 * How long the load must stay high before a node is added. The wait is longer while partitions are
 * being copied, which adds load of its own.
 */
const upAfterMs = { settled: 10_000, unsettled: 60_000 };

export class Scaler {
  readonly #rules: ScaleRules;
  #trend: "up" | "down" | undefined;
  #since = 0;

  constructor(rules: ScaleRules) {
    this.#rules = rules;
  }

  /** Forgets the load's trend, which is meaningless once a node is starting, leaving or missing. */
  reset(): void {
    this.#trend = undefined;
  }

  /**
   * Takes a measurement, and decides whether to add or remove a node now.
   * @param own the ids of this machine's nodes, which must all be serving
   */
  decide(now: number, own: readonly string[], demand: Demand): "up" | "down" | undefined {
    const trend = this.#trendOf(own, demand);
    if (trend !== this.#trend) this.#since = now;
    this.#trend = trend;
    const upMs = demand.isSettled ? upAfterMs.settled : upAfterMs.unsettled;
    if (now - this.#since < (trend === "up" ? upMs : this.#rules.downAfterMs)) return undefined;
    this.reset();
    return trend;
  }

  #trendOf(own: readonly string[], demand: Demand): "up" | "down" | undefined {
    const { min, max, replicas, minNodes } = this.#rules;
    const count = own.length;
    const isSettled = demand.isSettled && demand.memberCount > minNodes;
    const nodes = demand.nodes.filter(({ node }) => own.includes(node));
    const wanted = (memoryCounts: boolean): number => {
      const figures = nodes.map((each) => (memoryCounts ? each : { ...each, memory: 0 }));
      return nodesWanted({ nodes: figures, memberCount: count, isSettled }, min);
    };
    // Another process brings the machine no memory, but the others must be able to hold a node's keys.
    if (count < max && wanted(false) > count) return "up";
    const hasAllKeys = demand.memberCount <= replicas;
    return (count > max && isSettled) || wanted(!hasAllKeys) < count ? "down" : undefined;
  }
}
