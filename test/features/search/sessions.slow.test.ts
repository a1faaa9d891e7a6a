/** A session never goes back in time, whichever way it searches. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";

const todo = defineFunction({
  state: { owner: crdt.register("") },
  index: { owner: (state) => state.owner.value },
  handlers: {
    async add(ctx, owner: string) {
      await ctx.claim("owner", owner);
      ctx.state.owner.set(owner);
    },
    give: (ctx, owner: string) => ctx.state.owner.set(owner),
  },
  queries: { owner: (ctx) => ctx.state.owner.value },
});
const ofAnn = { owner: "ann" };

/** What a context and a client both have. One takes a definition, and the other a name. */
interface Searcher {
  total(target: unknown, options: object): PromiseLike<{ count: number }>;
  find(
    target: unknown,
    where: object,
  ): AsyncIterable<unknown> & { page(read: object): PromiseLike<{ items: { result: string }[] }> };
  queryMany(target: unknown, keys: string[], query: string): Promise<string[]>;
  holderOf(target: unknown, name: string, value: string): Promise<string | undefined>;
}

/** Each counts Ann's to-dos. */
const searches: Record<string, (by: Searcher, target: unknown) => Promise<number>> = {
  total: async (by, target) => (await by.total(target, { where: ofAnn })).count,
  async find(by, target) {
    const found = [];
    for await (const match of by.find(target, ofAnn)) found.push(match);
    return found.length;
  },
  async page(by, target) {
    const { items } = await by.find(target, ofAnn).page({ query: "owner" });
    return items.filter(({ result }) => result === "ann").length;
  },
  queryMany: async (by, target) =>
    Number((await by.queryMany(target, ["milk"], "owner"))[0] === "ann"),
  holderOf: async (by, target) => Number((await by.holderOf(target, "owner", "ann")) === "milk"),
};
const search = (way: string, by: unknown, target: unknown) =>
  searches[way]!(by as Searcher, target);
const user = defineFunction({ queries: { count: (ctx, way: string) => search(way, ctx, todo) } });
const page = defineFunction({
  queries: { count: (ctx, way: string) => ctx.get(user, ctx.key).count(way) },
});
const functions = { todo, user, page };
const outcomeOf = (count: Promise<unknown>) =>
  count.catch((error: unknown) => (error as LatticeError).code);
type Owners = [string, string, string];
const soon = { timeoutMs: 1_000 };

for (const way of Object.keys(searches)) {
  for (const from of ["user", "page"] as const) {
    test(`${way} from ${from} shows a session nothing of a replaced primary`, async (t) => {
      const cluster = await createTestCluster({ functions, partitions: 1 });
      t.after(() => cluster.close());
      await cluster.client.total("todo", {});
      const lost = cluster.node(cluster.primaryOf("todo", "milk"));
      const rest = cluster.nodes.filter(({ id }) => id !== lost.id);
      cluster.split(
        [lost.id],
        rest.map(({ id }) => id),
      );
      const first = rest[0]!.session();
      await first.get("todo", "milk").add("ann");
      const next = lost.session({ token: first.token() });
      const count = () => next.get(from, "ann").with(soon).count(way);
      assert.match(String(await outcomeOf(count())), /^(1|unavailable|deadline_exceeded)$/);
      cluster.heal();
      await cluster.advance(30_000);
      assert.equal(await count(), 1);
    });
  }

  for (const partitions of [1, 256]) {
    if (way === "total" && partitions > 1) continue;
    test(`what ${way} has shown of ${partitions} partition(s), no copy hides from the session`, async (t) => {
      const cluster = await createTestCluster({ functions, partitions });
      t.after(() => cluster.close());
      await cluster.client.total("todo", {});
      const [primary, other, behind] = cluster.ownersOf("todo", "milk") as Owners;
      cluster.split([behind], [primary, other]);
      await cluster.node(primary).get("todo", "milk").add("ann");
      const first = cluster.node(primary).session();
      assert.equal(await first.get("user", "ann").count(way), 1);
      const next = cluster.node(behind).session({ token: first.token() });
      const owner = next
        .get("todo", "milk")
        .with({ ...soon, readFrom: "any" })
        .owner();
      assert.notEqual(await outcomeOf(owner), "");
    });
  }
}

test("a session's search finds its write that only the primary had acknowledged", async (t) => {
  const cluster = await createTestCluster({ functions, partitions: 1 });
  t.after(() => cluster.close());
  await cluster.client.total("todo", {});
  const session = cluster.node(cluster.primaryOf("todo", "milk")).session();
  await session.get("todo", "milk").with({ acks: 1 }).give("ann");
  assert.equal(await session.get("user", "ann").count("total"), 1);
});

for (const way of ["total", "find", "page"]) {
  test(`${way} of a client's session waits for its write that only the primary has`, async (t) => {
    const cluster = await createTestCluster({ functions, partitions: 1 });
    t.after(() => cluster.close());
    const client = await cluster.connect({ session: true });
    await client.total("todo", {});
    const [primary, ...others] = cluster.ownersOf("todo", "milk") as Owners;
    await client.get("todo", "milk").give("bob");
    cluster.split([primary], others);
    await client.get("todo", "milk").with({ acks: 1 }).give("ann");
    const count = search(way, client, "todo");
    await cluster.advance(100);
    cluster.heal();
    assert.equal(await count, 1);
  });
}

test("what a client's search has shown, no copy hides from its session", async (t) => {
  const cluster = await createTestCluster({ functions, partitions: 1 });
  t.after(() => cluster.close());
  const client = await cluster.connect({ session: true });
  await cluster.client.total("todo", {});
  const [primary, other, behind] = cluster.ownersOf("todo", "milk") as Owners;
  cluster.split([behind], [primary, other]);
  await cluster.node(primary).get("todo", "milk").add("ann");
  assert.equal(await search("total", client, "todo"), 1);
  const next = cluster.node(behind).session({ token: client.token() });
  const owner = next
    .get("todo", "milk")
    .with({ ...soon, readFrom: "any" })
    .owner();
  assert.notEqual(await outcomeOf(owner), "");
});
