/** An error says that nothing took effect only if that is so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { crdt, defineFunction, pipe, type LatticeError } from "../../../src/entry/main.ts";
import { timersMax } from "../../../src/state/envelope/timers.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const account = defineFunction({
  state: { cents: crdt.counter() },
  handlers: {
    deposit(ctx, cents: number): number {
      ctx.state.cents.add(cents);
      return cents;
    },
  },
  queries: { cents: (ctx) => ctx.state.cents.value },
});
/** Refuses every call, since a single node cannot make two copies. */
const strict = defineFunction({
  acks: 2,
  state: { cents: crdt.counter() },
  handlers: {
    deposit(ctx, cents: number) {
      ctx.state.cents.add(cents);
    },
  },
});
const teller = defineFunction({
  deadlineMs: 1_000,
  state: { visits: crdt.counter() },
  handlers: {
    async payAndHang(ctx) {
      await ctx.get(account, "ann").deposit(1);
      await ctx.sleep(5_000);
    },
    async payAndFail(ctx) {
      await ctx.get(account, "ann").deposit(1);
      for (let id = 0; id <= timersMax; id++)
        ctx.schedule("payAndHang", { inMs: 60_000, id: String(id) });
    },
  },
});
const courier = defineFunction({
  deadlineMs: 1_000,
  handlers: {
    async payAndHang(ctx) {
      await ctx.get(account, "ann").deposit(1);
      await ctx.sleep(5_000);
    },
    async lookAndHang(ctx) {
      await ctx.get(account, "ann").cents();
      await ctx.sleep(5_000);
    },
    async payTwice(ctx) {
      await ctx.get(account, "ann").deposit(1);
      await ctx.get(strict, "s").with({ timeoutMs: 100 }).deposit(1);
    },
  },
});
const functions = { account, strict, teller, courier };

async function started() {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, hasDisks: true });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  return {
    cluster,
    client,
    cents: () => time.settled(client.get("account", "ann").with({ acks: "majority" }).cents()),
    errorOf: (call: Promise<unknown>): Promise<LatticeError> =>
      time.settled(
        call.then(
          () => assert.fail("it was answered"),
          (error: unknown) => error as LatticeError,
        ),
      ),
  };
}

function assertAdmits(error: LatticeError): void {
  assert.equal(error.indeterminate, true);
  assert.doesNotMatch(inspect(error), /nothing took effect/);
}

for (const caller of ["a client", "a node"]) {
  test(`the refusal of a retry by ${caller} does not deny the first attempt`, async () => {
    const { cluster, client, cents, errorOf } = await started();
    cluster.disks.get("a")!.bytesMax = 0;
    const ann =
      caller === "a client"
        ? client.get("account", "ann")
        : cluster.running()[0]!.get<typeof account>("account", "ann");
    const durable = ann.with({ acks: "durable", timeoutMs: 8_000 });
    assertAdmits(await errorOf(durable.deposit(100)));
    assert.equal(await cents(), 100);

    // Also while the node tries its disk again.
    const refused = await errorOf(durable.with({ timeoutMs: 20_000 }).deposit(100));
    assert.match(refused.message, /nothing took effect/);
    assert.deepEqual([refused.indeterminate, await cents()], [false, 100]);
  });
}

test("a handler with state that is cut short or fails has had no effect, and says so", async () => {
  const { cluster, client, cents, errorOf } = await started();
  const connecting = cluster.connect<typeof functions>(["a"], { protection: false });
  for (const caller of [client, await cluster.time.settled(connecting)]) {
    for (const handler of ["payAndHang", "payAndFail"] as const) {
      const error = await errorOf(caller.get("teller", "t")[handler]());
      assert.deepEqual([error.indeterminate, await cents()], [false, 0]);
    }
  }
});

test("a handler without state that is cut short does not deny the handlers that it has called", async () => {
  const { client, cents, errorOf } = await started();
  const harmless = await errorOf(client.get("courier", "c").lookAndHang());
  assert.match(harmless.message, /nothing took effect/);
  assert.equal(harmless.indeterminate, false);
  assertAdmits(await errorOf(client.get("courier", "c").payAndHang()));
  assert.equal(await cents(), 1);
});

test("an unprotected call is not repeated once a part of it has taken effect", async () => {
  const { cluster, cents, errorOf } = await started();
  const connecting = cluster.connect<typeof functions>(["a"], { protection: false });
  const client = await cluster.time.settled(connecting);
  assertAdmits(await errorOf(client.get("courier", "c").payTwice()));
  assert.equal(await cents(), 1);
});

test("a later stage of a chain does not deny the earlier ones", async () => {
  const { client, cents, errorOf } = await started();
  const chain = pipe(client.get("account", "ann").deposit, client.get("strict", "s").deposit);
  assertAdmits(await errorOf(chain(5)));
  assert.equal(await cents(), 5);
});
