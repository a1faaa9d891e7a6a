/** Decides when a machine gets another node, or one fewer. Pure: it is told the time and the load. */
import { nodesWanted, type Demand } from "../../views/nodes-wanted.ts";

export interface ScaleRules {
  /** Of this machine's nodes. */
  readonly min: number;
  readonly max: number;
  /** How long the load must stay low. */
  readonly downAfterMs: number;
  /** Of the cluster. */
  readonly replicas: number;
  readonly minNodes: number;
}

/** How long it must stay high. Copying is load too, but says nothing about calls. */
const upAfterMs = { settled: 10_000, unsettled: 60_000 };

export class Scaler {
  readonly #rules: ScaleRules;
  #trend: "up" | "down" | undefined;
  #since = 0;

  constructor(rules: ScaleRules) {
    this.#rules = rules;
  }

  /** A node is starting, leaving or missing: figures from before say nothing. */
  reset(): void {
    this.#trend = undefined;
  }

  /** @param own the ids of this machine's nodes, which all serve */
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
