/** What a test cluster offers for testing tasks and webhooks. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { crdt, defineFunction, defineWebhook, event, internal } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";

const order = defineFunction({
  state: { ends: crdt.counter() },
  events: { shipped: event() },
  tasks: {
    async pay(task) {
      await task.sleep("cool off", 86_400_000);
      return task.step("charge 1", () => setTimeout(100, "real"), { timeoutMs: 1_000 });
    },
    due: (task, at: number) => task.sleepUntil("due", at),
    ship: (task) => task.step("ship", () => setTimeout(300), { timeoutMs: 2_000, attempts: 1 }),
    wait: (task) => task.waitFor("approval"),
  },
  handlers: {
    pay: internal((ctx) => ctx.start("pay", null, { id: "p", onEnd: "count" })),
    due: (ctx, at: number) => ctx.start("due", at),
    ship: (ctx) => ctx.start("ship", null, { onEnd: "count" }),
    wait: (ctx) => ctx.start("wait"),
    stop: (ctx, id: string) => ctx.cancelTask(id),
    count: internal((ctx) => ctx.state.ends.add(1)),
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

it("gives a step real time while many readers follow its task", async () => {
  await using cluster = await createTestCluster({ functions });
  const handle = cluster.client.get("order", "a");
  const task = await handle.ship();
  const follow = () => handle.events({ task })[Symbol.asyncIterator]().next();
  await Promise.all(Array.from({ length: 20 }, follow));
  assert.equal((await cluster.taskEnd("order", "a", task)).status, "done");
});

it("names a sleep that outlasts the wait for its task, and can skip to its date", async () => {
  await using cluster = await createTestCluster({ functions });
  const at = Date.UTC(2030, 0, 1);
  const id = await cluster.client.get("order", "a").due(at);
  await assert.rejects(
    cluster.taskEnd("order", "a", id),
    /"due" until 2030-01-01.*began at 2026-01-01.*shows 2027-01-02/,
  );
  await cluster.skip(Math.ceil(at - cluster.time.wallNow));
  assert.equal((await cluster.taskEnd("order", "a", id)).status, "done");
});

it("replaces steps, and reports the latest task with an id", async () => {
  await using cluster = await createTestCluster({ functions });
  const pay = async () =>
    cluster.taskEnd("order", "a", await cluster.nodes[0]!.get("order", "a").pay());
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
  await assert.rejects(cluster.taskEnd("order", "a", id), {
    code: "deadline_exceeded",
    message: /"approval" for ctx.notify/,
  });
  await cluster.client.get("order", "a").stop(id);
  await cluster.settled();
  assert.equal((await cluster.taskEnd("order", "a", id)).status, "cancelled");
});
