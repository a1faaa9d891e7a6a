/**
 * Computes how many nodes the cluster's load needs, for both the `nodes_wanted` metric and `start
 * --scale`.
 */
import { sum } from "./sum.ts";

/** One node's load, as an input to autoscaling. */
export interface NodeDemand {
  readonly node: string;
  /** The fraction of the last few seconds in which the node's event loop was busy, from 0 to 1. */
  readonly busy: number;
  /** The fraction of the node's calls that went to its busiest partition, from 0 to 1. */
  readonly hottest: number;
  /** The fraction of the node's memory that is in use, excluding garbage, from 0 to 1. */
  readonly memory: number;
}

/** The cluster's load, as the input to autoscaling. */
export interface Demand {
  /** The load of each node that answered. */
  readonly nodes: readonly NodeDemand[];
  /** The number of members that are not leaving, including dead ones. */
  readonly memberCount: number;
  /** Whether every member has answered, none is leaving, and every key has all its copies. */
  readonly isSettled: boolean;
}

/**
 * The CPU and memory utilization that autoscaling aims for. The rest is headroom for peaks and for
 * the load of a failed node.
 */
const target = 0.6;
/**
 * The cluster scales up only when the number of nodes that its load needs exceeds the current
 * number by more than this.
 */
const upMargin = 0.1;
const downShare = 0.8;

/**
 * Returns the number of nodes that the load needs. The result is below the current member count
 * only if the cluster is stable, and then only by one.
 */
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
