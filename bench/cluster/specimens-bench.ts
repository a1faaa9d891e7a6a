/** What `src/node/specimens.ts` gains: a node's first calls after a pause, with and without it. */
import { atPlaces, type ClusterBench, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const afterPause = closed(64, { callCount: 20_000, followsPause: true });

const target = {
  name: "specimens",
  says: "processor time of a call that sends, after a pause, beside a node without specimens",
  measured: "serverUsPerCall",
  of: ["latticework-sending", afterPause],
  to: ["sending-without-specimens", afterPause],
  atMost: 0.7,
} as const satisfies Target;

export const specimensBench: ClusterBench = {
  name: "specimens",
  title: "The first calls after a pause, 1 node",
  ...atPlaces([target.of, target.to]),
  references: [],
  targets: [target],
};
