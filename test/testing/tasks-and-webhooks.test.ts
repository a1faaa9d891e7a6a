/** What a test cluster offers for testing tasks and webhooks. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { crdt, defineFunction, defineWebhook } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";

const order = defineFunction({
  state: { ends: crdt.counter() },
  tasks: {
    async pay(task) {
      await task.sleep("cool off", 86_400_000);
      return task.step("charge 1", () => setTimeout(100, "real"), { timeoutMs: 1_000 });
    },
    wait: (task) => task.waitFor("approval"),
  },
  handlers: {
    pay: (ctx) => ctx.start("pay", null, { id: "p", onEnd: "count" }),
    wait: (ctx) => ctx.start("wait"),
    stop: (ctx, id: string) => ctx.cancelTask(id),
    count: (ctx) => ctx.state.ends.add(1),
  },
  queries: { ends: (ctx) => ctx.state.ends.value },
});
const hook = defineWebhook({
  verify: ({ text }) => setTimeout(50, text === "a"),
  calls: [{ function: order, handlers: ["pay"] }],
  handle: async (ctx, { text }) => {
    await ctx.get(order, text).pay();
  },
});
const functions = { order, hook };

it("takes a webhook, and awaits its task through a crash, a day and real work", async () => {
  await using cluster = await createTestCluster({ functions });
  const post = (body: string) =>
    cluster
      .node("node-1")
      .fetch(new Request("http://127.0.0.1/webhooks/hook", { method: "POST", body }));
  assert.deepEqual([(await post("b")).status, (await post("a")).status], [403, 200]);
  cluster.crash(cluster.primaryOf("order", "a"));
  assert.equal((await cluster.taskEnd("order", "a", "p")).result, "real");
  assert.equal(await cluster.client.get("order", "a").ends(), 1);
});

it("replaces steps, and reports the latest task with an id", async () => {
  await using cluster = await createTestCluster({ functions });
  const pay = async () =>
    cluster.taskEnd("order", "a", await cluster.client.get("order", "a").pay());
  cluster.replaceStep("order", /^charge/g, ({ name, key }) => `${name} ${key}`);
  assert.equal((await pay()).result, "charge 1 a");
  cluster.replaceStep("order", "charge 1", () => assert.fail("down"));
  assert.equal((await pay()).status, "failed");
  cluster.replaceStep("order", "charge 1", (_, original) => original());
  assert.equal((await pay()).result, "real");
});

it("reports tasks that are unknown, never end, or were cancelled earlier", async () => {
  await using cluster = await createTestCluster({ functions });
  const id = await cluster.client.get("order", "a").wait();
  await assert.rejects(cluster.taskEnd("order", "b", id), { code: "not_found" });
  await assert.rejects(cluster.taskEnd("order", "a", id), { code: "deadline_exceeded" });
  await cluster.client.get("order", "a").stop(id);
  await cluster.settled();
  assert.equal((await cluster.taskEnd("order", "a", id)).status, "cancelled");
});
