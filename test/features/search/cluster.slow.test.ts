/** Keys, matches and totals in whole clusters. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Client } from "../../../src/entry/client.ts";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";

const state = { customer: crdt.register(""), amount: crdt.counter() };
let computedCount = 0;
const order = defineFunction({
  whenSplit: "serve",
  state,
  version: 2,
  index: {
    customer: ({ customer }) => {
      computedCount += 1;
      return customer.value || undefined;
    },
    amount: ({ amount }) => amount.value,
  },
  handlers: {
    add(ctx, { customer, amount }: { customer: string; amount: number }) {
      ctx.state.customer.set(customer);
      ctx.state.amount.add(amount);
    },
    remove: (ctx) => ctx.delete(),
    expire: (ctx, ms: number) => ctx.expireIn(ms),
    touch: () => 0,
  },
});
const plain = defineFunction({ state, handlers: order.handlers });
const functions = { order, plain };
type Cluster = TestCluster<typeof functions>;

const keyOf = (number: number): string => `o${String(number).padStart(4, "0")}`;
const keysOf = (matches: readonly { key: string }[]): string[] => matches.map(({ key }) => key);

/** Order n is of ann, bob or cy in turn, and has the amount n. */
async function fill({ client }: Cluster, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, number) => keyOf(number));
  const customers = ["ann", "bob", "cy"];
  await Promise.all(
    keys.map((key, amount) =>
      client.get("order", key).add({ customer: customers[amount % 3]!, amount }),
    ),
  );
  return keys;
}

describe("keys", () => {
  it("are those of one function, in the order of their UTF-8 bytes", async () => {
    await using cluster = await createTestCluster({ functions });
    const keys = ["B", "a", "a/b", "ab", "é", "\uff5e", "😀"];
    await fill(cluster, 3);
    for (const key of keys) await cluster.client.get("plain", key).add({ customer: "", amount: 1 });
    const staying = await cluster.connect({ direct: false });
    for (const who of [cluster.client, staying, cluster.node("node-2")]) {
      assert.deepEqual(await collect(who.keys("plain")), keys);
      assert.deepEqual(await collect(who.keys("plain", { prefix: "a", after: "a" })), [
        "a/b",
        "ab",
      ]);
      assert.deepEqual(await collect(who.keys("plain", { after: "aa", limit: 2 })), ["ab", "é"]);
    }
  });

  it("show what was just written or is at rest, and not what is deleted, expired or empty", async () => {
    await using cluster = await createTestCluster({ functions });
    const { client } = cluster;
    await fill(cluster, 3);
    await cluster.advance(120_000);
    assert.equal((await collect(client.keys("order"))).length, 3);
    await client.get("order", keyOf(0)).remove();
    await client.get("order", keyOf(1)).expire(1_000);
    await client.get("order", "empty").touch();
    await client.get("order", "new").add({ customer: "", amount: 7 });
    assert.equal((await client.total("order")).count, 3);
    await cluster.advance(1_100);
    assert.deepEqual(await collect(client.keys("order")), ["new", keyOf(2)]);
    assert.deepEqual(keysOf(await collect(client.find("order", {}))), ["new", keyOf(2)]);
  });
});

describe("find", () => {
  it("takes values, ranges and prefixes, in any order, page by page", async () => {
    await using cluster = await createTestCluster({ functions });
    const { client } = cluster;
    await fill(cluster, 30);
    const where = { customer: { prefix: "b" }, amount: { gt: 4, lte: 22 } };
    const options = { order: "amount", descending: true, limit: 4 } as const;
    const first = await collect(client.find("order", where, options));
    assert.deepEqual(first[0], { key: keyOf(22), values: { customer: "bob", amount: 22 } });
    const rest = await collect(client.find("order", where, { ...options, after: first.at(-1) }));
    assert.deepEqual(keysOf([...first, ...rest]), [22, 19, 16, 13, 10, 7].map(keyOf));
    await client.get("order", keyOf(4)).add({ customer: "", amount: 0 });
    assert.deepEqual(keysOf(await collect(client.find("order", { customer: null }))), [keyOf(4)]);
  });

  it("misses and repeats nothing when a node dies between two pages", async () => {
    await using cluster = await createTestCluster({ functions });
    const keys = await fill(cluster, 5_000);
    const seen: string[] = [];
    for await (const { key } of cluster.client.find("order", {})) {
      if (seen.push(key) === 1) cluster.crash("node-1");
    }
    assert.deepEqual(seen, keys);
  });

  it("says what is wrong with a question", async () => {
    await using cluster = await createTestCluster({ functions });
    const { client } = cluster;
    const wrong: [() => AsyncIterable<unknown>, RegExp][] = [
      [() => client.find("order", { custmer: "" } as never), /no 'custmer'.*'customer'/],
      [() => client.find("order", { custmer: "" } as never).watch(), /no 'custmer'/],
      [() => client.find("order", { customer: undefined } as never), /customer is undefined/],
      [() => client.find("order", { amount: { min: 1 } } as never), /'min'/],
      [() => client.find("order", {}, { after: "o1" as never }), /after must be a match/],
      [() => client.find("plain", {} as never), /plain has no index/],
      [() => client.keys("order", { limit: -1 }), /limit must be/],
    ];
    for (const [ask, message] of wrong) {
      await assert.rejects(async () => collect(ask()), { code: "invalid_argument", message });
    }
  });

  for (const direct of [true, false]) {
    it(`is live through a crash, for a client that is ${direct ? "direct" : "staying"}`, async () => {
      await using cluster = await createTestCluster({ functions });
      const client = await cluster.connect({ direct });
      await fill(cluster, 9);
      const top = { order: "amount", descending: true, limit: 2 } as const;
      const next = nextOf(client.find("order", { customer: "ann" }, top).watch());
      assert.deepEqual(keysOf(await next()), [6, 3].map(keyOf));
      await cluster.advance(2_000);
      await client.get("order", keyOf(6)).add({ customer: "bob", amount: 0 });
      assert.deepEqual(keysOf(await next()), [3, 0].map(keyOf));
      await client.get("order", keyOf(3)).expire(3_000);
      assert.deepEqual(keysOf(await next()), [keyOf(0)]);
      cluster.crash(cluster.primaryOf("order", "new"));
      await client.get("order", "new").add({ customer: "ann", amount: 50 });
      assert.deepEqual(keysOf(await next(({ length }) => length > 1)), ["new", keyOf(0)]);
    });
  }
});

describe("total", () => {
  it("counts and adds up by group, and runs again only for what concerns it", async () => {
    await using cluster = await createTestCluster({ functions });
    const { client } = cluster;
    await fill(cluster, 6);
    const total = client.total("order", {
      by: "customer",
      sum: "amount",
      where: { amount: { gt: 1 } },
    });
    const { at, ...rest } = await total;
    assert.deepEqual(rest, {
      count: 4,
      sum: 14,
      missing: [],
      versions: [2],
      groups: [
        { value: "ann", count: 1, sum: 3 },
        { value: "bob", count: 1, sum: 4 },
        { value: "cy", count: 2, sum: 7 },
      ],
    });
    const next = nextOf(total.watch());
    assert.ok((await next()).at >= at);
    await cluster.advance(5_000);
    await client.get("order", "small").add({ customer: "ann", amount: 1 });
    await cluster.advance(5_000);
    // A needless run would have yielded the old sum, with a new time.
    const changed = next();
    await client.get("order", "small").add({ customer: "ann", amount: 1 });
    assert.equal((await changed).sum, 16);
  });

  it("has what both sides of a split wrote, once that has healed", async () => {
    await using cluster = await createTestCluster({ functions });
    await fill(cluster, 6);
    cluster.split(["node-1"], ["node-2", "node-3"]);
    await cluster.advance(15_000);
    for (const node of cluster.nodes)
      await node.get("order", "x").add({ customer: "", amount: 100 });
    assert.equal((await cluster.client.total("order", { sum: "amount" })).sum, 215);
    cluster.heal();
    await cluster.settled();
    assert.equal((await cluster.client.total("order", { sum: "amount" })).sum, 315);
  });

  it("names the partitions that have no majority, and leaves them out if asked to", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 5 });
    const keys = await fill(cluster, 60);
    const dead = ["node-1", "node-2"];
    const left = keys.filter(
      (key) => !dead.every((id) => cluster.ownersOf("order", key).includes(id)),
    );
    for (const id of dead) cluster.crash(id);
    await cluster.advance(15_000);
    const { count, missing } = await cluster.client.total("order", { partial: true });
    assert.equal(count, left.length);
    await assert.rejects(cluster.client.total("order").then(), (error: LatticeError) => {
      assert.deepEqual([error.code, error.data], ["unavailable", { missing }]);
      return error.message.includes(`partitions ${String(missing[0])}, `);
    });
  });
});

describe("an index", () => {
  it("is built from the data that is there when a deploy brings it", async () => {
    const before = { order: plain } as unknown as typeof functions;
    await using cluster = await createTestCluster({ functions: before });
    await fill(cluster, 100);
    for (const { id } of cluster.nodes) {
      await cluster.leave(id);
      await cluster.restart(id, { functions });
      await cluster.settled();
    }
    assert.equal((await cluster.client.total("order", { sum: "amount" })).sum, 4_950);
  });

  it("counts its keys and its memory", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const stats = () =>
      cluster
        .node("node-1")
        .stats()
        .functions.map(({ index }) => index);
    await fill(cluster, 1);
    assert.equal((await cluster.client.total("order")).count, 1);
    assert.deepEqual(stats(), [{ keys: 1, bytes: 216, failures: 0, building: 0 }, undefined]);
    await cluster.client.get("order", keyOf(0)).remove();
    await cluster.advance(100);
    assert.deepEqual(stats()[0], { keys: 0, bytes: 0, failures: 0, building: 0 });
  });

  it("is computed by each write, and at most once more for many changes of a key at once", async () => {
    await using cluster = await createTestCluster({ functions });
    await cluster.advance(1_000);
    computedCount = 0;
    const hot = cluster.client.get("order", "hot");
    await Promise.all(Array.from({ length: 200 }, () => hot.add({ customer: "ann", amount: 1 })));
    assert.equal((await cluster.client.total("order", { sum: "amount" })).sum, 200);
    assert.ok(computedCount <= 201);
  });
});

describe("a search of numbers beside which a word stands for none", () => {
  it("is answered, and its watch outlasts the last number", async () => {
    const item = defineFunction({
      state: { due: crdt.register<number | "">("") },
      index: { due: ({ due }) => due.value },
      handlers: { set: (ctx, due: number | "") => ctx.state.due.set(due) },
    });
    const cluster = new VirtualCluster();
    await using _ = { [Symbol.asyncDispose]: () => cluster.end() };
    cluster.settings = { functions: { item } };
    await cluster.form(["a", "b"]);
    const client = (await cluster.client("c", ["a"], { direct: false })) as unknown as Client<{
      item: typeof item;
    }>;
    const set = (key: string, due: number | "") =>
      cluster.settled(client.get("item", key).set(due));
    await Promise.all([set("done", ""), set("open", 5)]);
    const next = nextOf(client.find("item", { due: { lt: 9 } }).watch());
    assert.deepEqual(keysOf(await cluster.settled(next())), ["open"]);
    await set("open", "");
    assert.deepEqual(await cluster.settled(next()), []);
    await set("open", 1);
    assert.deepEqual(keysOf(await cluster.settled(next())), ["open"]);
  });
});
