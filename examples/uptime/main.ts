/** `npx tsx examples/uptime/main.ts`: the second version of a function reads the rows of the first. */
import type { Functions } from "latticework";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";
import { functions as version1 } from "./version-1.ts";

await using node = await startNode<Functions>({
  functions: version1,
  listen: { port: 0 },
  logger: "error",
});
await using client = await connect<typeof functions>({ nodes: [node.address] });
const shop = client.get("monitor", "shop");

await shop.record({ date: "2027-01-04", pingMs: 80 });
await shop.record({ date: "2027-01-04", pingMs: null });
await shop.record({ date: "2027-01-05", pingMs: 70 });
await show("version 1");

await node.reload(functions);
await shop.record({ date: "2027-01-05", pingMs: 42 });
await show("version 2");

async function show(title: string): Promise<void> {
  console.log(`${title}:`);
  for (const [date, day] of await shop.lastWeek()) console.log(" ", date, day);
}
