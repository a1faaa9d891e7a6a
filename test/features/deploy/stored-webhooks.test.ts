/** A stored release keeps its webhooks, although new code with the same handlers is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as latticework from "../../../src/entry/main.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { forStoredCode, webhookFlawsOf } from "../../../src/features/deploy/stored-code.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

function releaseOf({ crdt, defineFunction, defineWebhook }: typeof latticework) {
  const order = defineFunction({
    state: { paid: crdt.flag() },
    handlers: { pay: (ctx) => ctx.state.paid.enable() },
    queries: { paid: (ctx) => ctx.state.paid.value },
  });
  const bank = defineWebhook({
    verify: () => true,
    calls: [{ function: order, handlers: ["pay", "paid"] }],
    handle: (ctx, { text }) => ctx.get(order, text).pay(),
  });
  return { order, bank };
}

test("a stored webhook whose handler is not internal is served, and doctor reports it", async () => {
  const flaw = /any client could call pay without a signature/;
  assert.throws(() => releaseOf(latticework), flaw);
  const stored = forStoredCode({ latticework })["latticework"] as typeof latticework;
  const auth = () => ({ id: "ops", grants: [{ may: "observe" as const }] });
  await using cluster = await createTestCluster({ functions: releaseOf(stored), nodes: 1, auth });
  const ask = (path: string, init?: RequestInit) =>
    cluster.nodes[0]!.fetch(new Request(`http://localhost/${path}`, init));
  assert.equal((await ask("webhooks/bank", { method: "POST", body: "1" })).status, 200);
  assert.equal(await cluster.client.get("order", "1").paid(), true);
  assert.match(webhookFlawsOf(new Registry(releaseOf(stored))).join(), flaw);
});
