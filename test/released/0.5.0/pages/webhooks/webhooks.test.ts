// webhooks.test.ts
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { startNode } from "latticework/node";

test("a signed payment is credited once, and an unsigned one is refused", async () => {
  process.env["PAYMENTS_SECRET"] = "test";
  const { account, payments } = await import("./functions.ts");
  const functions = { account, payments };
  await using node = await startNode({ functions, listen: { port: 0 }, logger: "silent" });
  const body = '{"id":"evt_1","customer":"ann","cents":500}';
  const signed = createHmac("sha256", "test").update(body).digest("hex");
  const statuses = [];
  for (const signature of [signed, signed, ""]) {
    const init = { method: "POST", body, headers: { "x-signature": signature } };
    statuses.push((await node.fetch(new Request("http://app/webhooks/payments", init))).status);
  }
  assert.deepEqual(statuses, [200, 200, 403]);
  assert.equal(await node.get("account", "ann").cents(), 500);
});
