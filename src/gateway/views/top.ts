/** Builds the view for `latticework top`: load and latency by function and key. */
import { isGranted, type Principal } from "../../model/principal.ts";
import { sum } from "../../views/sum.ts";
import type { FunctionLoad, Load } from "../../views/views.ts";
import { percentilesOf } from "./percentiles.ts";
import type { Survey } from "./survey.ts";

const keysShown = 20;

/** Sums each function's load over all nodes, and sorts the busiest first. */
export function topOf(load: Survey<"keyLoad">, principal: Principal): readonly FunctionLoad[] {
  return byName([...load.values()].flatMap(({ functions }) => functions))
    .map((reports) => {
      const listed = reports.flatMap(({ name, keys }) =>
        keys.filter((key) => isGranted(principal, "list", name, key.name)),
      );
      const keys = byName(listed).map(totalOf).sort(busiestFirst).slice(0, keysShown);
      return { ...totalOf(reports), ...percentilesOf(reports), keys };
    })
    .sort(busiestFirst);
}

function byName<T extends Load>(loads: readonly T[]): T[][] {
  const groups = new Map<string, T[]>();
  for (const load of loads) groups.set(load.name, [...(groups.get(load.name) ?? []), load]);
  return [...groups.values()];
}

function totalOf(loads: readonly Load[]): Load {
  const total = (figure: Exclude<keyof Load, "name">): number => sum(loads, (load) => load[figure]);
  return {
    name: loads[0]!.name,
    callsPerS: total("callsPerS"),
    failuresPerS: total("failuresPerS"),
    cpuMsPerS: total("cpuMsPerS"),
    calls: total("calls"),
    failures: total("failures"),
    stateBytes: total("stateBytes"),
  };
}

function busiestFirst(a: Load, b: Load): number {
  return b.cpuMsPerS - a.cpuMsPerS || b.calls - a.calls;
}
