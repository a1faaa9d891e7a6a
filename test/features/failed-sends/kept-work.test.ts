/** Failed work is kept until it succeeds or is discarded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../../src/client/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { failedQueryOf } from "../../../src/gateway/views/failed-query.ts";
import { failedOf } from "../../../src/gateway/views/failed.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

async function open() {
  const code = { isBroken: true };
  const show = defineFunction({
    state: { taken: crdt.counter() },
    handlers: {
      add: (ctx, seats: number) => ctx.state.taken.add(seats),
      refuse: (ctx) => ctx.fail("failed_precondition", "closed"),
    },
    queries: { taken: (ctx) => ctx.state.taken.value },
  });
  const check = (): void => assert.ok(!code.isBroken, "a bug");
  const hold = defineFunction({
    state: { seats: crdt.counter(), notes: crdt.table<string>() },
    handlers: {
      take(ctx, seats: number) {
        ctx.state.seats.add(seats);
        ctx.state.notes.set([seats], "taken");
        ctx.send(show, "tonight").add(seats);
        ctx.expireIn(seats * 2_500);
      },
      enter: (ctx): void => void ctx.whileConnected("leave"),
      leave(ctx) {
        check();
        ctx.send(show, "tonight").add(100);
      },
      ask(ctx, count: number) {
        for (let at = 0; at < count; at++) ctx.send(show, `s${at}`).refuse();
        ctx.delete();
      },
      remind: (ctx): void => void ctx.schedule("decline", { inMs: 100 }),
      decline: (ctx) => ctx.fail("failed_precondition", "closed"),
    },
    queries: { seats: (ctx) => ctx.state.seats.value },
    onExpire(ctx) {
      check();
      ctx.send(show, "tonight").add(-ctx.state.seats.value);
      assert.equal(ctx.state.notes.get([ctx.state.seats.value]), "taken");
      ctx.state.seats.add(1_000);
      ctx.delete();
    },
  });
  const cluster = new VirtualCluster();
  const functions = { show, hold };
  await cluster.form(["a", "b", "c"], {
    functions,
    partitionCount: 4,
    buggify: { lapsedKeptMs: 10_000, tombstoneMs: 10_000 },
  });
  const node = () => [...cluster.nodes.values()][0]!.node;
  const all = () => [...cluster.nodes.values()].flatMap((each) => each.node.failedSends({}));
  const request = { path: ["failed"], query: "", principal: anybody } as never;
  return {
    cluster,
    code,
    functions,
    node,
    hold: (key: string) => node().get<typeof hold>("hold", key),
    taken: () => cluster.settled(node().get<typeof show>("show", "tonight").taken()),
    list: () => cluster.settled(failedOf(node(), failedQueryOf(node(), request, []))),
    async resolveAll(how: "redeliver" | "discardFailed") {
      await cluster.settled(Promise.all(all().map(({ sender, id }) => node()[how](sender, id))));
      await cluster.sleep(2_000);
    },
    [Symbol.asyncDispose]: () => cluster.end(),
  };
}

test("a failed onExpire keeps its state until a retry has run on it, once", async () => {
  await using stage = await open();
  const { cluster, hold, list, taken } = stage;
  await cluster.settled(hold("ann").take(2));
  await cluster.sleep(60_000);
  await stage.resolveAll("redeliver");
  const { items } = await list();
  assert.deepEqual(
    items.map(({ kind, key, name }) => [kind, key, name]),
    [["timer", "hold/ann", "onExpire"]],
  );
  stage.code.isBroken = false;
  await stage.resolveAll("redeliver");
  assert.deepEqual([await taken(), (await list()).count], [0, 0]);
  assert.equal(await cluster.settled(hold("ann").seats()), 0);
  await cluster.sleep(60_000);
  assert.equal(await taken(), 0);
});

test("a retry of onExpire runs on the expired state, and leaves a later one alone", async () => {
  await using stage = await open();
  const { cluster, hold, list, taken } = stage;
  await cluster.settled(hold("ann").take(2));
  await cluster.sleep(7_000);
  stage.code.isBroken = false;
  await cluster.settled(hold("ann").take(30));
  await stage.resolveAll("redeliver");
  assert.deepEqual([await taken(), (await list()).count], [30, 0]);
  assert.equal(await cluster.settled(hold("ann").seats()), 30);
  await cluster.sleep(80_000);
  assert.equal(await taken(), 0);
});

test("the expired state is migrated for a retry", async () => {
  await using stage = await open();
  const { cluster, hold, functions } = stage;
  await cluster.settled(hold("ann").take(2));
  await cluster.sleep(7_000);
  await cluster.settled(hold("ann").take(30));
  const next = defineFunction({
    version: 2,
    state: { seats: crdt.counter(), places: crdt.register(0) },
    migrate: (state) => state.places.set(state.seats.value),
    handlers: { free: (ctx) => ctx.state.places.set(0) },
    onExpire: (ctx) => ctx.send(functions.show, "tonight").add(-ctx.state.places.value),
  });
  for (const { node } of cluster.nodes.values())
    await cluster.settled(node.reload({ ...functions, hold: next }));
  await stage.resolveAll("redeliver");
  assert.equal(await stage.taken(), 30);
});

test("a failed whileConnected can be retried", async () => {
  await using stage = await open();
  const { cluster } = stage;
  const client = await cluster.client("user", ["a"]);
  await cluster.settled(
    (client as unknown as Client<typeof stage.functions>).get("hold", "ann").enter(),
  );
  await cluster.settled(client.close());
  await cluster.sleep(15_000);
  stage.code.isBroken = false;
  await stage.resolveAll("redeliver");
  assert.equal(await stage.taken(), 100);
});

test("all refused sends outlast a crash and the deletion of their sender", async () => {
  await using stage = await open();
  const { cluster, hold, list } = stage;
  for (const count of [100, 200]) await cluster.settled(hold("june").ask(count));
  await cluster.sleep(3_000);
  const { healthy, refusedSendCount } = await cluster.settled(overviewOf(stage.node(), anybody));
  assert.deepEqual([healthy, refusedSendCount], [true, 300]);
  const [host] = [...cluster.nodes].find(([, { node }]) => node.failedSends({}).length > 0)!;
  cluster.crash(host);
  await cluster.sleep(120_000);
  assert.equal((await list()).count, 300);
});

test("a one-off timer whose handler refuses is kept", async () => {
  await using stage = await open();
  await stage.cluster.settled(stage.hold("ann").remind());
  await stage.cluster.sleep(1_000);
  const { items } = await stage.list();
  assert.deepEqual(
    items.map(({ kind, name }) => [kind, name]),
    [["timer", "decline"]],
  );
});
