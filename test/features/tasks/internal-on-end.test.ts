/** A task's `onEnd` must be `internal`. Work that began before that was demanded is not lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal } from "latticework";
import { createTestCluster } from "latticework/testing";

function release(isInternal: boolean) {
  const settle = (ctx: { state: { paid: { enable(): void } } }) => ctx.state.paid.enable();
  const order = defineFunction({
    state: { paid: crdt.flag() },
    tasks: { pay: (task) => task.sleep("bank", 3_600_000) },
    handlers: {
      place: (ctx) => ctx.start("pay", null, { onEnd: "settle" }),
      placeLater: (ctx) => ctx.schedule("place", { inMs: 3_600_000 }),
      settle: isInternal ? internal(settle) : settle,
    },
    queries: { paid: (ctx) => ctx.state.paid.value },
  });
  return { order };
}
const message = /any client could call order\.settle .*internal\(\)/;

test("ctx.start refuses an onEnd that clients can call, with the way out", async () => {
  await using cluster = await createTestCluster({ functions: release(false), nodes: 1 });
  await assert.rejects(cluster.client.get("order", "a").place(), {
    code: "invalid_argument",
    message,
  });
});

test("a stored task still runs such an onEnd, and a stored timer that is refused is listed", async () => {
  await using cluster = await createTestCluster({
    functions: release(true),
    nodes: 1,
    dataDir: true,
    auth: () => ({ id: "ops", grants: [{ may: ["observe", "operate"] }] }),
  });
  await cluster.client.get("order", "begun").place();
  await cluster.client.get("order", "planned").placeLater();
  cluster.crash("node-1");
  await cluster.restart("node-1", { functions: release(false) });
  await cluster.skip(3_600_000);
  await cluster.advance(60_000);
  assert.equal(await cluster.client.get("order", "begun").paid(), true);
  const failed = await cluster.node("node-1").fetch(new Request("http://localhost/admin/failed"));
  const { items } = (await failed.json()) as { items: readonly object[] };
  assert.equal(items.length, 1);
  assert.match(JSON.stringify(items), message);
});
