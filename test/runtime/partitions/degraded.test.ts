/** When a cluster with default options serves without a majority, and what that costs. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { z } from "zod";
import { crdt, defineFunction, on } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/testing/test-cluster.ts";

let runs: string[];
const invoices = defineFunction({
  whenSplit: "serve",
  state: { last: crdt.register(0), count: crdt.counter(), names: crdt.list<string>() },
  events: { issued: z.string() },
  handlers: {
    next(ctx, name: string): number {
      const { last, count, names } = ctx.state;
      runs.push(name);
      last.set(last.value + 1);
      count.add(1);
      names.push(name);
      ctx.emit("issued", name);
      ctx.send(mail, "all").note(name);
      return last.value;
    },
  },
  queries: { names: (ctx) => ctx.state.names.toArray(), count: (ctx) => ctx.state.count.value },
});
const mail = defineFunction({
  whenSplit: "serve",
  state: { names: crdt.register<string[]>([]) },
  handlers: { note: ({ state: { names } }, name: string) => names.set([...names.value, name]) },
  queries: { names: (ctx) => ctx.state.names.value },
});
const audit = defineFunction({
  whenSplit: "serve",
  state: { count: crdt.counter() },
  follows: [on(invoices.events.issued, () => "all", "hear")],
  handlers: { hear: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const account = defineFunction({
  state: { balance: crdt.counter() },
  whenSplit: "refuse",
  handlers: {
    add: (ctx) => ctx.state.balance.add(1),
    pay(ctx, to: string): void {
      ctx.state.balance.add(-1);
      ctx.transact(account, to).state.balance.add(1);
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
const functions = { invoices, mail, audit, account };
const key = "{shop}";
let cluster: TestCluster<typeof functions>;
let primary: string;
let others: string[];

beforeEach(async () => {
  runs = [];
  cluster = await createTestCluster({ functions, partitions: 4, seed: 1 });
  primary = cluster.primaryOf("invoices", key);
  others = cluster.nodes.map(({ id }) => id).filter((id) => id !== primary);
});
afterEach(() => cluster.close());

const at = (node: string) => cluster.node(node).get("invoices", key).with({ reply: "full" });
const fetchAt = (node: string, path: string, init?: RequestInit) =>
  cluster.node(node).fetch(new Request(`http://localhost${path}`, init));

/** Ends all faults, and asserts that each of these calls has had all its effects once. */
async function assertIssued(names: readonly string[]): Promise<void> {
  cluster.heal();
  await cluster.settled();
  const { client } = cluster;
  assert.deepEqual((await client.get("invoices", key).names()).toSorted(), names.toSorted());
  assert.deepEqual((await client.get("mail", "all").names()).toSorted(), names.toSorted());
  assert.equal(await client.get("invoices", key).count(), names.length);
  assert.equal(await client.get("audit", "all").count(), names.length);
}

const conflictCount = () =>
  cluster.nodes.reduce((sum, node) => sum + node.status().counters.mergeConflicts!, 0);

test("a call waits for stalled followers that are not judged lost", async () => {
  for (const node of others) cluster.pause(node);
  const calls = [at(primary).next("a")];
  await cluster.advance(1_500);
  calls.push(at(primary).next("b"));
  await cluster.advance(700);
  for (const node of others) cluster.resume(node);
  assert.deepEqual(
    (await Promise.all(calls)).map(({ degraded }) => degraded),
    [false, false],
  );
  await assertIssued(["a", "b"]);
});

for (const fault of ["long stall", "split"]) {
  test(`in a ${fault}, calls are answered from their first run, and later ones build on it`, async () => {
    if (fault === "split") cluster.split([primary], others);
    else for (const node of others) cluster.pause(node);
    const replies = await Promise.all([at(primary).next("a"), at(primary).next("b")]);
    replies.push(await at(primary).next("c"));
    assert.deepEqual(
      replies.map(({ value, degraded }) => degraded && value),
      [1, 2, 3],
    );
    await cluster.advance(10_000);
    if (fault !== "split") for (const node of others) cluster.resume(node);
    await assertIssued(["a", "b", "c"]);
    assert.deepEqual(runs, ["a", "b", "c"]);
    assert.deepEqual(await cluster.client.get("mail", "all").names(), runs);
    assert.equal((await at(primary).next("d")).value, 4);
    assert.equal(conflictCount(), 0);
  });
}

test("a call that never agreed to degraded service counts once, although a fork built on it", async () => {
  const events = cluster.node(primary).events();
  cluster.split([primary], others);
  const strict = { whenSplit: "refuse", idempotencyKey: "a", timeoutMs: 10_000 } as const;
  await assert.rejects(at(primary).with(strict).next("a"), { indeterminate: true });
  assert.equal((await at(others[0]!).with(strict).next("a")).degraded, false);
  const watch = cluster.node(primary).get("invoices", key).watch();
  for await (const { count } of watch) {
    assert.equal(count, 0, "no answer rests on the unconfirmed change, so no watcher sees it");
    break;
  }
  assert.equal((await at(primary).next("b")).value, 2);
  await assertIssued(["a", "b"]);
  for await (const event of events) {
    if (event.type !== "fork.rebased") continue;
    assert.deepEqual(event.entities, [`invoices/${key}`]);
    break;
  }
});

test("the keys of an unconfirmed transaction wait for a majority, and their neighbours do not", async () => {
  cluster.split([primary], others);
  const options = { timeoutMs: 10_000, whenSplit: "serve" } as const;
  const accountOf = (name: string) =>
    cluster
      .node(primary)
      .get("account", key + name)
      .with(options);
  await assert.rejects(accountOf("ann").pay(`${key}bob`), { indeterminate: true });
  await assert.rejects(accountOf("bob").add(), /unconfirmed change/);
  assert.equal((await at(primary).next("a")).degraded, true);
  await assertIssued(["a"]);
  assert.deepEqual([await accountOf("ann").balance(), await accountOf("bob").balance()], [0, 0]);
});

test("HTTP answers say that they are degraded, and the merge counts what it overrides", async () => {
  const path = `/fn/invoices/${encodeURIComponent(key)}`;
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: '"a"' };
  cluster.split([primary], others);
  await cluster.advance(10_000);
  // The first write finds the majority missing.
  await at(primary).next("a");
  for (const [node, header] of [
    [primary, "true"],
    [others[0]!, null],
  ] as const) {
    for (const [rest, init] of [
      ["/next", post],
      ["/count", {}],
      ["", {}],
    ] as const) {
      const { status, headers } = await fetchAt(node, path + rest, init);
      assert.deepEqual([status, headers.get("lattice-degraded")], [200, header], rest);
    }
  }
  await assertIssued(["a", "a", "a"]);
  assert.equal(conflictCount(), 1);
});

test("a node that is cut off from a large cluster serves as soon as one of a small cluster", async () => {
  await using large = await createTestCluster({ functions, nodes: 9, partitions: 4, seed: 2 });
  const alone = large.primaryOf("mail", key);
  large.split(
    [alone],
    large.nodes.map(({ id }) => id).filter((id) => id !== alone),
  );
  const handle = large.node(alone).get("mail", key).with({ reply: "full", timeoutMs: 12_000 });
  assert.equal((await handle.note("a")).degraded, true);
});

test("what a degraded call asked for holds, although a dropped call had already done it", async () => {
  const cart = defineFunction({
    whenSplit: "serve",
    state: {
      lines: crdt.map<number>(),
      top: crdt.max(),
      paid: crdt.counter(),
      notes: crdt.document(),
    },
    handlers: {
      fill: ({ state }) => state.lines.set("tea", 1),
      change({ state }, value: number) {
        state.lines.delete("tea");
        state.top.observe(value);
        state.notes.list("seen").push(value);
      },
      payOnce: ({ state }) => state.paid.add(1 - state.paid.value),
      label: ({ state }, label: string) => state.notes.set("label", label),
    },
    queries: {
      all: ({ state }) => [
        state.lines.size,
        state.top.value! >= 5,
        state.paid.value,
        (state.notes.get("seen") as readonly number[]).length,
      ],
    },
  });
  await using shop = await createTestCluster({ functions: { cart }, partitions: 4, seed: 1 });
  const alone = shop.primaryOf("cart", "k");
  const rest = shop.nodes.map(({ id }) => id).filter((id) => id !== alone);
  const here = shop.node(alone).get("cart", "k");
  await here.fill();
  shop.split([alone], rest);
  await assert.rejects(here.with({ timeoutMs: 500 }).change(10));
  await assert.rejects(here.with({ timeoutMs: 500 }).payOnce());
  await shop.advance(15_000);
  await here.change(5);
  await here.payOnce();
  for (const node of [alone, rest[0]!]) await shop.node(node).get("cart", "k").label(node);
  shop.heal();
  await shop.settled();
  assert.deepEqual(await here.all(), [0, true, 1, 1]);
  const conflicts = shop.nodes.map((node) => node.status().counters.mergeConflicts);
  assert.deepEqual(conflicts.toSorted(), [0, 0, 1], "both sides set the label");
});
