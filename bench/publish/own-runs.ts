/** Some figures are published by a run of their own, which leaves the others alone. */
import { everydayBench } from "../cluster/everyday/bench.ts";
import { flowBench } from "../cluster/flow-bench.ts";
import { scaleOutName } from "../cluster/scale-out/bench.ts";

/** The names of such a run's benches, and of its figures, begin with the run's name. */
export const ownRuns: readonly string[] = [scaleOutName, everydayBench.name, flowBench.name];

/** Returns the run that a bench or a block of figures belongs to. The main run is `published`. */
export function runOf(name: string): string {
  return ownRuns.find((run) => name.startsWith(run)) ?? "published";
}
