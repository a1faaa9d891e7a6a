// report.ts
import type { Client } from "latticework/client";
import type { functions } from "./functions.ts";

export async function report(client: Client<typeof functions>) {
  for await (const key of client.keys("order", { prefix: "2026-" })) console.log(key);

  const large = client.find("order", { amount: { gte: 100 } }, { order: "amount", limit: 20 });
  for await (const { key, values } of large) console.log(key, values.customer);

  const { groups } = await client.total("order", { by: "customer", sum: "amount" });
  for (const { value, count, sum } of groups) console.log(value, count, sum);
}
