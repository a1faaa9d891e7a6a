/** A write must not make an entry of the index fail. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, words, type Value } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

type Data = { address: { country: string } | null; value?: Value; text?: string };

let runCount = 0;
function functionsOf({ isLenient = false } = {}) {
  const order = defineFunction({
    state: { data: crdt.register<Data>({ address: null }), tags: crdt.set<string>() },
    index: {
      country({ data }) {
        runCount += 1;
        const { address } = data.value;
        return isLenient ? address?.country : address!.country;
      },
      value: ({ data }) => (data.value.value === "NaN" ? NaN : (data.value.value as number)),
      initial: ({ data }) => data.value.text?.[0],
      text: words(({ data }) => data.value.text),
      tags: ({ tags }) => [...tags.values()],
    },
    handlers: {
      place: (ctx, data: Data) => ctx.state.data.set(data),
      tag(ctx, tags: string[]) {
        for (const tag of tags) ctx.state.tags.add(tag);
      },
      untag: (ctx) => ctx.state.tags.clear(),
      remind: (ctx) => void ctx.schedule("nothing", { inMs: 3_600_000 }),
      nothing: () => undefined,
      remove: (ctx) => ctx.delete(),
    },
  });
  const shop = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async call(ctx, { data, fails }: { data: Data; fails?: boolean }) {
        ctx.state.count.add(1);
        await ctx.get(order, "{t}").place(data);
        if (fails === true) ctx.fail("not_found", "no");
      },
      join(ctx, data: Data) {
        ctx.state.count.add(1);
        ctx.transact(order, "{t}").state.data.set(data);
      },
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  return { order, shop };
}

const open = (options = {}) =>
  createTestCluster({ functions: functionsOf(options), nodes: 1, partitions: 4, dataDir: true });
const address = { country: "DE" };

test("a write that an entry of the index cannot take is refused, and changes nothing", async () => {
  await using cluster = await open();
  const { client } = cluster;
  const order = client.get("order", "{t}");
  await order.place({ address });
  for (const [data, code, message] of [
    [{ address: null }, "invalid_argument", /index\.country throws .*let it return null/],
    [{ address, value: "NaN" }, "invalid_argument", /index\.value returns NaN/],
    [{ address, value: [{}] }, "invalid_argument", /index\.value returns an object/],
    [{ address, value: Array(10_001).fill(1) }, "too_large", /index\.value .* 10,000 elements/],
    [{ address, text: "a ".repeat(50_001) }, "too_large", /index\.text .* 50,000 words/],
  ] as const) {
    await assert.rejects(order.place(data), { code, message });
    await assert.rejects(client.get("order", "new").place(data), { code, message });
  }
  const shop = client.get("shop", "{t}");
  await assert.rejects(shop.call({ data: { address: null } }), /index\.country throws/);
  await assert.rejects(shop.join({ address: null }), /index\.country throws/);
  assert.equal(await shop.count(), 0);
  const { groups } = await client.total("order", { by: "country" });
  assert.deepEqual(groups, [{ value: "DE", count: 1, sum: 0 }]);
});

test("long texts, half an emoji, and keys without data are no failures", async () => {
  await using cluster = await open();
  const { client } = cluster;
  await client.get("order", "a").place({ address, value: "x".repeat(5_000), text: "😀" });
  await client.get("order", "b").remind();
  await client.get("order", "c").untag();
  await client.get("order", "d").place({ address });
  await client.get("order", "d").remove();
  assert.equal((await client.total("order", { by: "country" })).count, 1);
});

test("a key for which an entry already fails can be written, unless that breaks another entry", async () => {
  await using cluster = await open({ isLenient: true });
  const order = cluster.client.get("order", "a");
  await order.place({ address: null });
  await cluster.leave("node-1");
  await cluster.restart("node-1", { functions: functionsOf() });
  await order.tag(["x"]);
  await assert.rejects(order.place({ address: null, value: "NaN" }), /index\.value returns NaN/);
  await order.place({ address });
  await assert.rejects(order.place({ address: null }), /index\.country throws/);
});

test("the index takes the values that the check has computed, but only for a commit that was made", async () => {
  await using cluster = await open();
  const { client } = cluster;
  const countries = async () =>
    (await client.find("order", {}).toArray()).map(({ values }) => values.country);
  const runsOf = async (call: () => Promise<unknown>) => {
    await cluster.advance(100);
    runCount = 0;
    await call();
    await countries();
    return runCount;
  };
  const [order, shop] = [client.get("order", "{t}"), client.get("shop", "{t}")];
  assert.equal(await runsOf(() => order.place({ address })), 1);
  assert.equal(await runsOf(() => shop.join({ address: { country: "FR" } })), 1);
  assert.equal(await runsOf(() => client.get("shop", "far").call({ data: { address } })), 1);
  await assert.rejects(shop.call({ data: { address: { country: "IT" } }, fails: true }));
  await order.remind();
  assert.deepEqual(await countries(), ["DE"]);
});

test("values that the check has computed equal those of a new build", async () => {
  await using cluster = await open();
  const order = cluster.client.get("order", "a");
  await order.place({ address });
  for (const tags of [["m"], ["z", "b"], ["a"]])
    await cluster.advance(100).then(() => order.tag(tags));
  const before = await cluster.client.find("order", {}).toArray();
  await cluster.leave("node-1");
  await cluster.restart("node-1");
  assert.deepEqual(await cluster.client.find("order", {}).toArray(), before);
});
