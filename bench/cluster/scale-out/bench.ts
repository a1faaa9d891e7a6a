/**
 * What more nodes buy. Processes that share cores slow each other down, so each cluster takes turns with
 * as many unlinked nodes, which serve that many times what one does. With a core for each node, the
 * busiest would be the limit. So the ratio of the two busiest nodes' times gives the cluster's capacity.
 *
 * Each size is a bench of its own. Its rounds are then too short for idle keys to be packed in between.
 */
import {
  atPlaces,
  everyPlace,
  type ClusterBench,
  type Place,
  type Target,
} from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";
import { layoutNames, layouts, type Layout, type LayoutName, type Side } from "./layouts.ts";

/** On the command line, this name stands for the benches of all sizes. */
export const scaleOutName = "scale-out";

/**
 * All numbers are for each node, and the warm-up repeats its count ten times. A shorter warm-up would
 * overstate the capacity, because compiling costs linked and unlinked nodes the same.
 */
const works = {
  calls: { concurrency: 256, callCount: 4_000, warmUpCount: 1_500 },
  mix: { concurrency: 16, callCount: 500, warmUpCount: 500 },
};
export type Operation = keyof typeof works;
const operations = Object.keys(works) as Operation[];

/** The capacity that the mix should reach, by the number of nodes. */
const aims: Readonly<Record<number, number>> = { 3: 2.2, 4: 2.2, 6: 2.8 };

export const scaleOutBenches = layoutNames.map((layout) => scaleOutBench(layout));

/** @param commit a commit whose cluster is measured too */
export function scaleOutBench(layout: LayoutName, commit?: string): ClusterBench {
  const { nodeCount } = layouts[layout];
  const clusters: Side[] = commit === undefined ? ["cluster"] : ["tree", "baseline"];
  const yardstick: Side[] = nodeCount === 1 ? [] : ["unlinked"];
  const subjects = [...yardstick, ...clusters].map((side) => `${side}-${layout}` as const);
  const loads = operations.map((operation) => loadOf(layout, operation));
  return {
    name: benchNameOf(layout),
    title: `RealWorld's mix and plain calls on ${describeLayout(layout)}`,
    ...atPlaces(everyPlace(subjects, loads)),
    references: [],
    warmUpLoads: operations.map((operation) => loadOf(layout, operation, "warmUpCount")),
    sharesCores: true,
    weighsServers: true,
    targets: operations.flatMap((operation) => [
      ...(nodeCount === 1 ? [] : clusters.map((side) => capacity(layout, operation, side))),
      ...(commit === undefined ? [] : [besideCommit(layout, operation, commit)]),
    ]),
  };
}

export function benchNameOf(layout: LayoutName): string {
  return `${scaleOutName}-${layout}`;
}

export function describeLayout(layout: LayoutName): string {
  const { nodeCount, isDurable }: Layout = layouts[layout];
  return `${nodeCount} ${nodeCount === 1 ? "node" : "nodes"}${isDurable ? ", durable" : ""}`;
}

export function placeOf(layout: LayoutName, operation: Operation, side: Side): Place {
  return [`${side}-${layout}`, loadOf(layout, operation)];
}

/** What a cluster would serve with a core for each node, in single nodes. */
export function capacity(layout: LayoutName, operation: Operation, side: Side): Target {
  const { nodeCount } = layouts[layout];
  const hasAim = operation === "mix" && side !== "baseline";
  return {
    name: `${side}-${layout}`,
    says: `capacity for "${operation}", in single nodes`,
    measured: "busiestUsPerCall",
    of: placeOf(layout, operation, "unlinked"),
    to: placeOf(layout, operation, side),
    factor: nodeCount,
    ...(hasAim && { atLeast: aims[nodeCount]! }),
  };
}

function besideCommit(layout: LayoutName, operation: Operation, commit: string): Target {
  return {
    name: `tree-${layout}`,
    says: `processor time of "${operation}", beside ${commit}`,
    measured: "serverUsPerCall",
    of: placeOf(layout, operation, "tree"),
    to: placeOf(layout, operation, "baseline"),
    atMost: 1,
  };
}

function loadOf(
  layout: LayoutName,
  operation: Operation,
  count: "callCount" | "warmUpCount" = "callCount",
) {
  const { nodeCount } = layouts[layout];
  const work = works[operation];
  return closed(work.concurrency * nodeCount, { operation, callCount: work[count] * nodeCount });
}
