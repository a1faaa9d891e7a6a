/** A claim that fails where no caller hears of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, internal, on } from "../../../src/entry/main.ts";
import { failedTasksOf } from "../../../src/features/tasks/failed-tasks.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const shop = defineFunction({
  state: { name: crdt.register("") },
  events: { opened: event<string>() },
  handlers: { launch: (ctx) => ctx.emit("opened", "sale") },
});
const page = defineFunction({
  state: { name: crdt.register("") },
  follows: [on(shop.events.opened, () => "event", "rename")],
  tasks: {
    renaming: (task): Promise<unknown> => task.call("rename", { input: "sale" }),
    idling: () => Promise.resolve(),
  },
  handlers: {
    async rename(ctx, name: string) {
      await ctx.claim("name", name);
      ctx.state.name.set(name);
    },
    ended: internal((ctx) => ctx.claim("name", "sale")),
    byTimer: (ctx) => ctx.schedule("rename", { inMs: 10 }, "sale"),
    bySend(ctx, count: number): void {
      for (let n = 0; n < count; n++) ctx.send(page, `target ${n}`).rename("sale");
    },
    byTask: (ctx) => ctx.start("renaming"),
    byOnEnd: (ctx) => ctx.start("idling", undefined, { onEnd: "ended" }),
    byExpiry(ctx) {
      ctx.state.name.set("old");
      ctx.expireIn(10);
    },
  },
  onExpire: (ctx) => ctx.claim("name", "sale"),
});
const functions = { shop, page };

test("a failed claim in background work is kept, or counted, like any error", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(2_000);
  const node = cluster.life("a").node!;
  const get = (key: string) => node.get<typeof page>("page", key);
  await time.settled(get("holder").rename("sale"));
  await time.settled(
    Promise.all([
      get("timer").byTimer(),
      get("send").bySend(200),
      node.get<typeof shop>("shop", "s").launch(),
      get("task").byTask(),
      get("onEnd").byOnEnd(),
      get("expiry").byExpiry(),
    ]),
  );
  await time.sleep(60_000);
  const { partitions, turns } = node.parts;
  const entity = (name: string) => partitions.replica(0)!.glance(name)!;
  const parked = ["page/timer", "page/send", "shop/s"].map((name) => entity(name).outbox.parked);
  assert.deepEqual(
    parked.map(({ sends }) => sends.count),
    [1, 200, 1],
  );
  assert.deepEqual(
    new Set(node.failedSends({}).map(({ code }) => code)),
    new Set(["already_exists"]),
  );
  for (const name of ["page/task", "page/onEnd"])
    assert.match(
      failedTasksOf(entity(name)).all()[0]!.error.message,
      /another key holds this name/,
    );
  const { all } = turns.meter.failures;
  assert.ok(all.some(({ handler }) => /expire/i.test(handler)));
  assert.deepEqual(
    all.filter(({ refusals }) => refusals.count > 0),
    [],
  );
});
