/** The benches whose figures are published. No subject is measured under the same load twice. */
import { cartsBench } from "../cluster/carts/bench.ts";
import { realworldBench } from "../cluster/realworld/bench.ts";
import { flowBench } from "../cluster/flow-bench.ts";
import { durableSteps, inMemory, onDisk } from "../cluster/peer-benches.ts";
import { atPlaces, everyPlace, type ClusterBench } from "../lib/cluster-bench.ts";

const copies = everyPlace(
  ["latticework-replicated", "redis-replicated", "latticework-durable", "redis-durable"],
  inMemory.loads,
);

/** Flows and Redis are both compared with the plain replicated call, so they share a bench. */
const threeCopies: ClusterBench = {
  ...flowBench,
  name: "three-copies",
  title: "Calls and flows with three copies",
  ...atPlaces([...flowBench.places, ...copies.toReversed()]),
};

export const publishedBenches: readonly ClusterBench[] = [
  { ...inMemory, deadlineS: 105 },
  { ...onDisk, deadlineS: 230 },
  { ...durableSteps, deadlineS: 295 },
  { ...threeCopies, deadlineS: 560 },
  { ...cartsBench, deadlineS: 700 },
  { ...realworldBench, deadlineS: 870 },
];
