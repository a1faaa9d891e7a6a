/** A stuck target holds up only the handlers that send to it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const state = { count: crdt.counter() };
const mailer = defineFunction({
  state,
  handlers: {
    async mail(ctx, _: string) {
      if (ctx.key.startsWith("stuck")) await new Promise(() => undefined);
      ctx.state.count.add(1);
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
const ledger = defineFunction({
  state,
  handlers: { book: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const shop = defineFunction({
  state,
  handlers: {
    order(ctx, { keys, length }: { keys: string[]; length: number }) {
      for (const key of keys) ctx.send(mailer, key).mail("m".repeat(length));
    },
    refund: (ctx) => ctx.send(ledger, "main").book(),
  },
});

const kinds = [
  { what: "many calls to one key", count: 256, length: 1, isOneKey: true },
  { what: "large calls to one key", count: 8, length: 100_000, isOneKey: true },
  { what: "calls to many keys", count: 256, length: 1, isOneKey: false },
];
for (const { what, count, length, isOneKey } of kinds) {
  test(`a key whose outbox is full of ${what} still sends to others`, async () => {
    await using cluster = await createTestCluster({ functions: { mailer, ledger, shop } });
    const { client } = cluster;
    const main = client.get("shop", "main").with({ timeoutMs: 2_000 });
    let sentCount = 0;
    const nextKey = (): string => (isOneKey ? "stuck" : `stuck${sentCount++}`);
    const fill = async (each: number): Promise<void> => {
      for (let round = 0; round < (each === 1 ? 300 : 20); round++)
        await main.order({ keys: Array.from({ length: each }, nextKey), length });
    };
    await assert.rejects(fill(count), { code: "overloaded" });
    await assert.rejects(fill(1), { code: "overloaded" });
    await main.refund();
    if (isOneKey) await main.order({ keys: ["healthy"], length });
    await cluster.advance(2_000);
    assert.equal(await client.get("ledger", "main").count(), 1);
    assert.equal(await client.get("mailer", "healthy").count(), Number(isOneKey));
  });
}

test("a full outbox asks for twice the wait that its oldest call has had, up to a second", async () => {
  const probe = defineFunction({
    state,
    handlers: {
      fill(ctx) {
        for (let count = 0; count < 256; count++) ctx.send(mailer, "stuck").mail("");
      },
      waitMs(ctx) {
        try {
          ctx.send(mailer, "stuck").mail("");
          return 0;
        } catch (error) {
          return (error as LatticeError).retryAfterMs;
        }
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { mailer, probe } });
  const main = cluster.client.get("probe", "main");
  for (let round = 0; round < 4; round++) await main.fill();
  assert.equal(await main.waitMs(), 100);
  await cluster.advance(300);
  const waitMs = (await main.waitMs())!;
  assert.ok(waitMs >= 600 && waitMs < 700, `${waitMs}`);
  await cluster.advance(5_000);
  assert.equal(await main.waitMs(), 1_000);
});

const pauses = [
  { what: "a target that pauses for 0.9 s", pauseMs: 900, eachMs: 0, loops: 10, calls: 1 },
  { what: "a target that takes 1 ms for a send", pauseMs: 0, eachMs: 1, loops: 2, calls: 20 },
];
for (const { what, pauseMs, eachMs, loops, calls } of pauses)
  for (const caller of ["client", "node"])
    test(`the retries of a ${caller} last while a full outbox waits for ${what}`, async () => {
      const sink = defineFunction({
        state,
        handlers: {
          async take(ctx) {
            await ctx.sleep(ctx.state.count.value === 0 ? pauseMs : eachMs);
            ctx.state.count.add(1);
          },
        },
        queries: { count: (ctx) => ctx.state.count.value },
      });
      const source = defineFunction({
        state,
        handlers: {
          burst(ctx) {
            for (let count = 0; count < 200; count++) ctx.send(sink, "s").take();
          },
        },
      });
      await using cluster = await createTestCluster({ functions: { sink, source }, partitions: 8 });
      const key = (caller === "client" ? cluster.client : cluster.nodes[0]!).get("source", "a");
      const loop = async () => {
        for (let count = 0; count < calls; count++) await key.burst();
      };
      await Promise.all(Array.from({ length: loops }, loop));
      await cluster.advance(5_000);
      assert.equal(await cluster.client.get("sink", "s").count(), loops * calls * 200);
    });
