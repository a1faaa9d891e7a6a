// server.ts
import { startNode, tokenAuth } from "latticework/node";
import { poll } from "./functions.ts";

export const node = await startNode({
  functions: { poll },
  listen: { port: 0 },
  auth: tokenAuth([
    { id: "ann", sha256: "b780ec04f0ac941421b556e74f31ff207f799c4ad119ea0178a81054b373b34b" },
    {
      id: "board",
      sha256: "398a7442aa2360f51b595a6484a269d5767b88f9e483b288230e6b1df4f15df6",
      grants: [{ may: "watch", functions: "poll", keys: "public-" }],
    },
  ]),
});
