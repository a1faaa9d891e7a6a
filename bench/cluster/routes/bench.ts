/** The bench of `defineRoutes`. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const routesBench: ClusterBench = {
  name: "routes",
  title: "A Hono application under `latticework start`, and on a web server with a node inside",
  ...atPlaces([]),
  references: [],
};
