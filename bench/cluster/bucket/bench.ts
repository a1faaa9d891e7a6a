/** Compares a node with a bucket to one without. `pause-and-load.ts` adds more targets. */
import type { ClusterBench } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";

/** Each measurement lasts ten seconds, and so includes one save of all keys. */
const load = closed(256, { keys: 20_000, timeFactor: 20 });

export const bucketBench: ClusterBench = {
  name: "bucket",
  title: "With and without a bucket in a folder, 1 node",
  subjects: ["one-with-bucket", "latticework"],
  references: ["latticework"],
  loads: [load],
  targets: [
    {
      name: "bucket",
      says: "calls/s, beside a node without a bucket",
      measured: "callsPerS",
      of: ["one-with-bucket", load],
      to: ["latticework", load],
      atLeast: 0.95,
    },
  ],
};
