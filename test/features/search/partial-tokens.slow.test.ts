/** A token that leaves out what searches have seen, in order to fit into a cookie. Its session still never goes back in time. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  pipe,
  transaction,
  type LatticeError,
} from "../../../src/entry/main.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";
import { readToken } from "../../../src/wire/session-token.ts";

const todo = defineFunction({
  state: { owner: crdt.register("") },
  index: { owner: (state) => state.owner.value },
  handlers: {
    look: (ctx) => ctx.state.owner.value,
    swap(ctx, owner: string): string {
      const former = ctx.state.owner.value;
      ctx.state.owner.set(owner);
      return former;
    },
  },
  queries: {
    owner: (ctx) => ctx.state.owner.value,
    locked: transaction((ctx) => ctx.state.owner.value),
  },
});
const list = defineFunction({
  queries: {
    owner: (ctx, key: string) => ctx.get(todo, key).owner(),
    owners: (ctx, some: string[]) => ctx.queryMany(todo, some, "owner"),
  },
});
const partitions = 1_024;
const placeOf = (key: string) => partitionOf("todo", key, partitions);
const all = Array.from({ length: 9_000 }, (_, at) => `${at}`);
const neighbour = all.find((key) => placeOf(key) === placeOf("milk"))!;
const others = all.filter((key) => placeOf(key) !== placeOf("milk")).slice(0, 1_000);
const soon = { timeoutMs: 1_000 };
const outcomeOf = (call: PromiseLike<unknown>) =>
  call.then(undefined, (error: unknown) => (error as LatticeError).code);

/** Cuts off one owner of `milk`, which then misses that it has passed from Bob to Ann. */
async function open(t: TestContext, away: "primary" | "follower", replicas = 3) {
  const functions = { todo, list };
  const cluster = await createTestCluster({ functions, partitions, nodes: replicas, replicas });
  t.after(() => cluster.close());
  await cluster.client.get("todo", neighbour).swap("bob");
  await cluster.client.get("todo", "milk").swap("bob");
  await cluster.advance(2_000);
  const owners = cluster.ownersOf("todo", "milk");
  const rest = away === "primary" ? owners.slice(1) : owners.slice(0, (replicas + 1) / 2);
  const lost = owners.filter((id) => !rest.includes(id));
  cluster.split(lost, rest);
  // A node that is paused does not notice that it is cut off.
  for (const id of lost) cluster.pause(id);
  await cluster.advance(30_000);
  const good = cluster.node(rest[0]!);
  await good.get("todo", "milk").swap("ann");
  return {
    cluster,
    owners,
    good,
    /** Returns the token of a visitor who has searched `milk` and many others, one page in each request. */
    browse: async (token?: string): Promise<string> => {
      for (let at = 0; at < others.length; at += 100) {
        const session = good.session(token === undefined ? {} : { token });
        await session.get("list", "a").owners(["milk", ...others.slice(at, at + 100)]);
        token = session.token();
        assert.ok(token.length <= 4_000, `the token has ${token.length} characters`);
      }
      assert.equal(readToken(token!).isPartial, true);
      return token!;
    },
    milkOnLost: (token: string) => {
      for (const id of lost) cluster.resume(id);
      return cluster.node(lost[0]!).session({ token }).get("todo", "milk").with(soon);
    },
  };
}

for (const away of ["primary", "follower"] as const) {
  test(`a ${away} that is behind hides nothing that a token has left out, whatever else was read there`, async (t) => {
    const { good, browse, milkOnLost } = await open(t, away);
    const token = await browse();
    assert.equal(readToken(token).positions.has(placeOf("milk")), false);
    const [direct, nested, piped] = [0, 1, 2].map(() => good.session({ token }));
    await direct!.get("todo", neighbour).owner();
    await nested!.get("list", "a").owner(neighbour);
    await pipe(piped!.get("todo", others[0]!).look, piped!.get("todo", neighbour).look)();
    const calls = [token, direct!.token(), nested!.token(), piped!.token()]
      .map(milkOnLost)
      .flatMap((milk) => [
        milk.owner(),
        milk.with({ readFrom: "any" }).owner(),
        milk.with({ readFrom: 2 }).owner(),
        milk.with({ readFrom: 2 }).locked(),
        milk.look(),
      ]);
    calls.push(milkOnLost(token).with({ acks: 1 }).swap("eve"));
    for (const [at, outcome] of (await Promise.all(calls.map(outcomeOf))).entries())
      assert.match(String(outcome), /^(unavailable|deadline_exceeded|indeterminate)$/, `${at}`);
  });
}

test("a token keeps the position of each partition that was called", async (t) => {
  const { good, browse } = await open(t, "follower");
  const session = good.session();
  await Promise.all(
    ["milk", ...others.slice(0, 300)].map((key) => session.get("todo", key).look()),
  );
  const called = readToken(session.token()).positions;
  const kept = readToken(await browse(session.token())).positions;
  assert.equal(called.has(placeOf("milk")), true);
  assert.deepEqual([...kept.keys()], [...called.keys()]);
});

test("a client confirms a forgotten partition once, and then reads from any copy again", async (t) => {
  const { cluster, owners, browse } = await open(t, "follower");
  const token = await browse();
  const [primary, other, behind] = owners;
  cluster.resume(behind!);
  const nodes = new Set<string>();
  for (let count = 0; count < 12; count++) {
    const client = await cluster.connect({ token });
    const milk = client.get("todo", "milk").with({ readFrom: "any", reply: "full" });
    const [first, second] = [await milk.owner(), await milk.owner()];
    assert.deepEqual([first.value, first.node, second.value], ["ann", primary, "ann"]);
    nodes.add(second.node);
  }
  assert.equal(nodes.has(other!), true);
});

test("a read from a majority needs no primary to confirm a forgotten partition", async (t) => {
  const { cluster, owners, browse } = await open(t, "follower");
  const token = await browse();
  const [primary, other, behind] = owners;
  cluster.resume(behind!);
  cluster.heal();
  await cluster.advance(30_000);
  cluster.pause(primary!);
  const milk = cluster.node(other!).session({ token }).get("todo", "milk");
  assert.equal(await milk.with({ ...soon, readFrom: 2 }).owner(), "ann");
  cluster.resume(primary!);
});

test("two of five copies hide nothing that a token has left out", async (t) => {
  const { browse, milkOnLost } = await open(t, "follower", 5);
  const milk = milkOnLost(await browse()).with({ readFrom: 2 });
  assert.match(String(await outcomeOf(milk.owner())), /^(unavailable|deadline_exceeded)$/);
});
