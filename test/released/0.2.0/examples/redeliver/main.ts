/** `npx tsx examples/redeliver/main.ts`: finds the calls that a closed shop refused, and sends them again. */
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
const { client } = cluster;
const main = client.get("shop", "main");

await client.get("cart", "alice").order(2);
await client.get("cart", "bob").order(1);
await cluster.settled();
console.log(`sold while the shop is closed: ${await main.sold()}`);

// Each node lists the calls of the keys that it leads.
const failed = cluster.nodes.flatMap((node) => node.failedSends({ function: "cart" }));
for (const { sender, target, operation, input, code } of failed) {
  console.log(`  ${sender} sent ${target} ${operation}(${JSON.stringify(input)}): ${code}`);
}

await main.unlock();
const [anyNode] = cluster.nodes;
for (const { sender, id } of failed) await anyNode!.redeliver(sender, id);
await cluster.settled();
console.log(`sold after it opened: ${await main.sold()}`);
