/** A key whose failed or waiting work fills its room refuses more of that work, and nothing else. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const large = new Uint8Array(1_000_000);

async function open() {
  const world = { ledger: "refuses" as "refuses" | "hangs" | "works" };
  const shop = defineFunction({
    state: {},
    events: { sold: event<Uint8Array>(), seen: event<Uint8Array>() },
    tasks: { pack: (_, _input: Uint8Array) => Promise.reject(new Error("a bug")) },
    handlers: {
      bill: (ctx): void => ctx.send(ledger, "main").book(large),
      greet: (ctx): void => ctx.send(mail, "main").note(),
      sell: (ctx) => ctx.emit("sold", large.subarray(0, 200_000)),
      see: (ctx) => ctx.emit("seen", large.subarray(0, 200_000)),
      pack: (ctx) => void ctx.start("pack", large),
      tidy: (ctx) => ctx.failedTasks().forEach(({ id }) => ctx.discardTask(id)),
    },
  });
  const counting = { state: { count: crdt.counter() } };
  const ledger = defineFunction({
    ...counting,
    follows: [on(shop.events.sold, () => "main", "book")],
    handlers: {
      async book(ctx, _input: Uint8Array): Promise<void> {
        while (world.ledger === "hangs") await ctx.sleep(1_000);
        if (world.ledger === "refuses") ctx.fail("failed_precondition", "closed");
        ctx.state.count.add(1);
      },
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const mail = defineFunction({
    ...counting,
    follows: [on(shop.events.seen, () => "main", "note")],
    handlers: { note: (ctx, _input?: Uint8Array): void => ctx.state.count.add(1) },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { shop, ledger, mail }, partitionCount: 1 });
  const node = cluster.node("a");
  const key = node.get<typeof shop>("shop", "s").with({ timeoutMs: 500 });
  /** What `doctor` says of rooms, each with whether it is only a warning. */
  async function findings(): Promise<string> {
    const view = await cluster.settled(doctorOf(node, anybody));
    const found = view.findings.filter(({ what }) => what.includes("their room"));
    return found.map(({ what, isGood }) => `${isGood ? "warning" : "problem"}: ${what}`).join("\n");
  }
  async function call(handler: "bill" | "greet" | "sell" | "see" | "pack" | "tidy", count = 1) {
    for (let at = 0; at < count; at++) {
      await cluster.settled(key[handler]());
      await cluster.sleep(100);
    }
  }
  return {
    cluster,
    world,
    node,
    call,
    findings,
    /** Calls a handler until it is refused, and returns how often it was not. */
    async fill(handler: "bill" | "sell" | "pack"): Promise<number> {
      let count = 0;
      await assert.rejects(async () => {
        for (; count < 300; count++) await call(handler);
      }, /fill their room/);
      await cluster.sleep(2_000);
      return count;
    },
    countOf: (name: "ledger" | "mail") =>
      cluster.settled(node.get<typeof mail>(name, "main").count()),
    async retryAll() {
      for (const { sender, id } of node.failedSends({})) {
        await cluster.settled(node.redeliver(sender, id));
        await cluster.sleep(100);
      }
      await cluster.sleep(20_000);
    },
    [Symbol.asyncDispose]: () => cluster.end(),
  };
}

test("failed sends that fill their room stop only the sends to that function", async () => {
  await using stage = await open();
  await stage.call("bill", 10);
  assert.match(await stage.findings(), /^warning: the failed calls of shop\/s to ledger take 29 %/);
  const count = 10 + (await stage.fill("bill"));
  assert.match(await stage.findings(), /^problem: .* refuses further sends to ledger$/);
  assert.deepEqual([count, stage.node.failedSends({}).length], [34, 34]);
  await stage.call("greet");
  stage.world.ledger = "works";
  await stage.retryAll();
  await stage.call("bill");
  assert.deepEqual([await stage.countOf("ledger"), await stage.countOf("mail")], [count + 1, 1]);
  assert.equal(await stage.findings(), "");
});

for (const trouble of ["hangs", "refuses"] as const) {
  test(`a recipient that ${trouble} misses no event, and stops only the events for it`, async () => {
    await using stage = await open();
    stage.world.ledger = trouble;
    await stage.call("sell", trouble === "hangs" ? 20 : 50);
    assert.match(await stage.findings(), /^warning: .* ledger take \d+ % of their room/);
    const count = (trouble === "hangs" ? 20 : 50) + (await stage.fill("sell"));
    assert.match(await stage.findings(), /problem: the events of shop\/s that wait for ledger/);
    await stage.call("see", 60);
    assert.equal(await stage.countOf("mail"), 60);
    const { bytes } = stage.node.parts.partitions.replica(0)!.glance("shop/s")!.feedIfAny!;
    assert.ok(bytes < 10 * 1024 * 1024, `the feed has ${bytes} bytes`);
    stage.world.ledger = "works";
    await stage.retryAll();
    await stage.call("sell");
    assert.deepEqual([await stage.countOf("ledger"), await stage.findings()], [count + 1, ""]);
  });
}

test("failed tasks that fill their room stop new tasks until they are discarded", async () => {
  await using stage = await open();
  assert.equal(await stage.fill("pack"), 68);
  assert.match(await stage.findings(), /^problem: the failed tasks of shop\/s fill their room/);
  await stage.call("bill");
  await stage.call("tidy");
  await stage.call("pack");
});
