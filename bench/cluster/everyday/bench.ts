/** The bench of a small application that is far from its capacity. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const ordersPerS = 10;

export const everydayBench: ClusterBench = {
  name: "everyday",
  title: `${ordersPerS} orders a second on 3 nodes with data folders`,
  ...atPlaces([]),
  references: [],
};

export function everydayAgainst(commit: string): ClusterBench {
  return { ...everydayBench, title: `${everydayBench.title}, beside ${commit}` };
}

/** What the bench reports, and in which unit. Processor time is that of all nodes together. */
export const everydayFigures = {
  order: ["processor time for an order", "ms"],
  busy: [`processor time at ${ordersPerS} orders a second`, "% of a core"],
  calming: ["processor time in the minute after the last order", "% of a core"],
  idle: ["processor time of the idle cluster", "% of a core"],
  p50: ["median latency of an order", "ms"],
  p99: ["p99 latency of an order", "ms"],
} as const;

export type EverydayFigure = keyof typeof everydayFigures;

/** Returns the words under which a figure appears among a report's targets. */
export function labelOf(figure: EverydayFigure): string {
  return everydayFigures[figure].join(", in ");
}
