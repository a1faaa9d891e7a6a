/** What nested calls, timers and transfers cost beside an earlier commit. */
import { atPlaces, type ClusterBench, type Target } from "../lib/cluster-bench.ts";
import { closed, type ClosedLoad } from "../lib/load.ts";
import type { Operation } from "./composing.ts";

const sides = {
  "1 node": ["tree-composing", "baseline-composing"],
  "3 nodes": ["tree-replicated-composing", "baseline-replicated-composing"],
} as const;

const loadOf = (operation: Operation): ClosedLoad => closed(64, { operation, callCount: 8_000 });

export function composingAgainst(commit: string): ClusterBench {
  const loads = (["plain", "nested", "timer", "transfer"] as const).map(loadOf);
  const targets = loads.flatMap((load) => [costOf("1 node", load), costOf("3 nodes", load)]);
  return { ...benchOf("composing", "Handlers and timers", commit, targets), warmUpCount: 15_000 };
}

export function callingTimersAgainst(commit: string): ClusterBench {
  const weighed = { ...loadOf("callingTimer"), keys: "new", weighedAfterMs: 0 } as const;
  const load = { ...weighed, callCount: 100_000 };
  const [own, other] = sides["1 node"];
  const memory: Target = {
    name: "memory",
    says: `bytes for each of 100,000 timers, beyond those at ${commit}`,
    measured: "bytesPerKey",
    of: [own, load],
    less: [other, load],
    atMost: 400,
  };
  const cost = costOf("3 nodes", loadOf("callingTimer"));
  return benchOf("calling-timers", "Timers that call another key", commit, [cost, memory]);
}

function costOf(nodes: keyof typeof sides, load: ClosedLoad): Target {
  const [own, other] = sides[nodes];
  return {
    name: nodes,
    says: `processor time of ${load.operation!}`,
    measured: "serverUsPerCall",
    of: [own, load],
    to: [other, load],
    atMost: 1,
  };
}

function benchOf(name: string, what: string, commit: string, targets: Target[]): ClusterBench {
  const places = targets.flatMap(({ of, to, less }) => [of, (to ?? less)!]);
  return { name, title: `${what}, beside ${commit}`, ...atPlaces(places), references: [], targets };
}
