/** The benches whose figures are published. No subject is measured under the same load twice. */
import { bankBench } from "../cluster/bank/bench.ts";
import { cartsBench } from "../cluster/carts/bench.ts";
import { realworldBench } from "../cluster/realworld/bench.ts";
import { flightsBench } from "../cluster/flights-bench.ts";
import { flowBench } from "../cluster/flow-bench.ts";
import { durableSteps, inMemory, onDisk } from "../cluster/peer-benches.ts";
import { tpccBench } from "../cluster/tpcc/bench.ts";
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
  { ...inMemory, deadlineS: 160 },
  { ...onDisk, deadlineS: 350 },
  { ...durableSteps, deadlineS: 450 },
  { ...threeCopies, deadlineS: 850 },
  { ...cartsBench, deadlineS: 1_050 },
  { ...realworldBench, deadlineS: 1_350 },
  flightsBench(),
  bankBench,
  tpccBench,
];
