/** `npx tsx examples/room/main.ts`: two guests join a room, and one of them goes without a word. */
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { functions, type Functions } from "./functions.ts";

await using node = await startNode({ functions, listen: { port: 0 }, logger: "error" });
await using ann = await connect<Functions>({ nodes: [node.address] });
await using bob = await connect<Functions>({ nodes: [node.address] });

await ann.get("room", "kitchen").join("ann");
await bob.get("room", "kitchen").join("bob");

for await (const names of ann.get("room", "kitchen").watch("names")) {
  console.log(`here: ${names.join(", ")}`);
  if (!names.includes("bob")) break;
  console.log("bob's connection ends");
  await bob.close();
}
