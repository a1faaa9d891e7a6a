/** How many nodes a load calls for. The gauge and `start --scale` share this rule. */
import { sum } from "./sum.ts";

/** What one node has to do. */
export interface NodeDemand {
  readonly node: string;
  /** The share of the last seconds in which its event loop had work: 0 … 1. */
  readonly busy: number;
  /** The share of its calls that went to its busiest partition: 0 … 1. */
  readonly hottest: number;
  /** The share of its memory that is in use, without garbage: 0 … 1. */
  readonly memory: number;
}

/** What a cluster has to do. */
export interface Demand {
  /** The nodes that have answered. */
  readonly nodes: readonly NodeDemand[];
  /** All members that stay, including dead ones. */
  readonly memberCount: number;
  /** Every member has answered, none is leaving, and every key has its copies. */
  readonly isSettled: boolean;
}

/** Of a node's time and memory. The rest is room for peaks, and for the share of a node that fails. */
const target = 0.6;
/** Up only when so much of a node is missing, and down only when the others stay so far below target. */
const upMargin = 0.1;
const downShare = 0.8;

/** At most one fewer than there are, and none fewer until the cluster has settled. */
export function nodesWanted({ nodes, memberCount, isSettled }: Demand, min: number): number {
  const total = Math.max(
    // A partition runs on one node, however many there are.
    sum(nodes, ({ busy, hottest }) => busy * (1 - hottest) + Math.min(target, busy * hottest)),
    sum(nodes, ({ memory }) => memory),
  );
  const needed = total / target;
  const hasSpare = isSettled && needed <= downShare * (memberCount - 1);
  return Math.max(min, Math.ceil(needed - upMargin), hasSpare ? memberCount - 1 : memberCount);
}
