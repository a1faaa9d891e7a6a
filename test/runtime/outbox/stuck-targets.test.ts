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
