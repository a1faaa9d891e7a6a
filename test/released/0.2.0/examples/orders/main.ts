/** `npx tsx examples/orders/main.ts`: places orders, adds them up, ships them, and pays for one. */
import { randomUUID } from "node:crypto";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { functions, type Functions } from "./functions.ts";
import { startStandIn } from "./stand-in.ts";

const settings = { functions, cluster: "orders", listen: { port: 0 }, logger: "error" } as const;
await using first = await startNode(settings);
await using second = await startNode({ ...settings, join: [first.address] });
await using client = await connect<Functions>({ nodes: [second.address] });

await client.get("order", "1").place({ customer: "ann", product: "tea", cents: 400 });
await client.get("order", "2").place({ customer: "bob", product: "pot", cents: 2_500 });
await client.get("order", "3").place({ customer: "ann", product: "tea", cents: 800 });

const { groups } = await client.total("order", { by: "product", sum: "cents" });
for (const { value, count, sum } of groups)
  console.log(`${String(value)}: ${count} for ${sum} cents`);

const open = client.find("order", { open: true }, { order: "cents", descending: true });
for await (const orders of open.watch()) {
  const [largest] = orders;
  if (largest === undefined) break;
  console.log(`open: ${orders.map(({ key }) => key).join(", ")}`);
  await client.get("order", largest.key).ship();
}

for await (const { type } of client.get("order", "1").events()) {
  console.log(`order 1 was ${type}`);
  if (type === "shipped") break;
}

// Followers get events a moment after the call that emitted them was answered.
for await (const points of client.get("customer", "ann").watch("points")) {
  if (points < 12) continue;
  console.log(`ann has ${points} points`);
  break;
}

process.env["PAYMENT_SECRET"] = randomUUID();
await using service = await startStandIn(
  `${first.address.replace("ws", "http")}/webhooks/payments`,
);
process.env["PAYMENT_URL"] = service.url;
await client.get("order", "2").pay();
for await (const { payment } of client.get("order", "2").watch()) {
  if (payment === "none" || payment === "pending") continue;
  console.log(`order 2 is ${payment} (${service.summary()})`);
  break;
}
