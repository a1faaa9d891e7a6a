/** The benches whose figures are published. No subject is measured under the same load twice. */
import { bankBench } from "../cluster/bank/bench.ts";
import { cartsBench } from "../cluster/carts/bench.ts";
import { realworldBench } from "../cluster/realworld/bench.ts";
import { flightsBench } from "../cluster/flights-bench.ts";
import { durableSteps, inMemory, onDisk } from "../cluster/peer-benches.ts";
import { tpccBench } from "../cluster/tpcc/bench.ts";
import { atPlaces, everyPlace, type ClusterBench } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const copies = everyPlace(
  ["latticework-replicated", "redis-replicated", "latticework-durable", "redis-durable"],
  inMemory.loads,
);

const threeCopies: ClusterBench = {
  name: "three-copies",
  title: "Calls with three copies",
  ...atPlaces(copies.toReversed()),
  references: [],
  warmUpLoads: [closed(256)],
};

export const publishedBenches: readonly ClusterBench[] = [
  { ...inMemory, deadlineS: 160 },
  { ...onDisk, deadlineS: 350 },
  { ...durableSteps, deadlineS: 450 },
  { ...threeCopies, deadlineS: 700 },
  { ...cartsBench, deadlineS: 900 },
  { ...realworldBench, deadlineS: 1_200 },
  flightsBench(),
  bankBench,
  tpccBench,
];
