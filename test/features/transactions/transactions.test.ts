/** What `ctx.transact` does and refuses. The simulator (C33) has it under faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on, type Value } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const account = defineFunction({
  whenSplit: "refuse",
  state: { balance: crdt.counter(), notes: crdt.register<string[]>([]) },
  index: { balance: (state) => state.balance.value },
  events: { paid: event<number>() },
  handlers: {
    pay(ctx, [amount, ...to]: [number, ...string[]]): void {
      for (const key of to) {
        const other = ctx.transact(account, key);
        other.state.balance.add(amount);
        other.emit("paid", amount);
        ctx.state.balance.add(-amount);
      }
      if (amount < 0) ctx.fail("failed_precondition", "negative");
    },
    close: (ctx, key: string): void => ctx.transact(account, key).delete(),
    async hold(ctx, ms: number): Promise<number> {
      await ctx.sleep(ms);
      return ctx.state.balance.value;
    },
    askBack: (ctx, key: string): Promise<void> => ctx.get(account, key).pay([1, ctx.key]),
    async before(ctx, key: string): Promise<void> {
      ctx.transact(account, key).state.balance.add(1);
      await ctx.sleep(1);
    },
    async after(ctx, key: string): Promise<void> {
      await ctx.sleep(1);
      ctx.transact(account, key).state.balance.add(1);
    },
    unsaved: (ctx, key: string): void => void ctx.transact(account, key).state.notes.value.push(""),
    fill(ctx, [count, length]: [number, number]): void {
      for (let at = 0; at < count; at++)
        ctx.transact(account, `{s}${at}`).state.notes.set(["x".repeat(length)]);
    },
    loosen: (ctx, key: string): void => ctx.transact(loose, key).state.count.add(1),
    reserve(ctx, key: string): number {
      const { state } = ctx.transact(seat, key);
      state.count.add(1);
      return state.count.value;
    },
    keep(ctx, key: string): void {
      const { state } = ctx.transact(account, key);
      ctx.afterCommit(() => void late.push(attempt(() => state.balance.add(1))));
    },
  },
  queries: {
    balance: (ctx) => ctx.state.balance.value,
    peek: (ctx, key: string): Value =>
      (ctx as never as { transact(...given: unknown[]): Value }).transact(account, key),
  },
});
const loose = defineFunction({
  whenSplit: "serve",
  state: { count: crdt.counter() },
  handlers: {},
  queries: { count: (ctx) => ctx.state.count.value },
});
const audit = defineFunction({
  whenSplit: "serve",
  state: { sum: crdt.counter() },
  follows: [on(account.events.paid, (_, key) => key, "add")],
  handlers: { add: (ctx, amount: number) => ctx.state.sum.add(amount) },
  queries: { sum: (ctx) => ctx.state.sum.value },
});
const seat = defineFunction({
  whenSplit: "refuse",
  acks: "all",
  ttlMs: 10_000,
  state: { count: crdt.counter() },
  handlers: {},
  onExpire: (ctx) => ctx.send(audit, "expired").add(ctx.state.count.value),
});
const functions = { account, loose, audit, seat };
const late: unknown[] = [];

function attempt(run: () => void): unknown {
  try {
    run();
    return "done";
  } catch (error) {
    return (error as { code?: string }).code;
  }
}

async function open(nodes = 3) {
  const cluster = await createTestCluster({ functions, nodes, partitions: 16 });
  const at = (key: string) => cluster.client.get("account", `{s}${key}`);
  const balances = (...keys: string[]) => Promise.all(keys.map((key) => at(key).balance()));
  return Object.assign(cluster, { at, balances });
}

for (const nodes of [1, 3]) {
  test(`on ${nodes}: all keys change, with their events and indexes, or none does`, async () => {
    await using bank = await open(nodes);
    await Promise.all([
      bank.at("a").pay([5, "{s}b", "{s}c", "{s}b", "{s}a"]),
      bank.at("b").pay([1, "{s}a"]),
    ]);
    await assert.rejects(bank.at("a").pay([-1, "{s}b"]), { code: "failed_precondition" });
    assert.deepEqual(await bank.balances("a", "b", "c"), [-14, 9, 5]);
    await bank.settled();
    assert.equal(await bank.client.get("audit", "{s}b").sum(), 10);
    await bank.at("a").close("{s}c");
    const { count, sum } = await bank.client.total("account", { sum: "balance" });
    assert.deepEqual([count, sum], [2, -5]);
  });
}

test("a key that a handler holds is waited for, and that handler sees no change", async () => {
  await using bank = await open();
  const held = bank.at("b").hold(300);
  await bank.advance(50);
  await bank.at("a").pay([5, "{s}b"]);
  assert.deepEqual([await held, await bank.balances("a", "b")], [0, [-5, 5]]);
});

test("the other key keeps its function's acks, ttlMs and onExpire", async () => {
  await using bank = await open();
  const reply = await bank.at("a").with({ reply: "full" }).reserve("{s}1");
  assert.deepEqual([reply.value, reply.copies], [1, 3]);
  await bank.advance(10_000);
  assert.equal(await bank.at("a").reserve("{s}1"), 1);
  await bank.settled();
  assert.equal(await bank.client.get("audit", "expired").sum(), 1);
});

test("the other key is migrated in the same commit", async () => {
  const partsOf = (version: number) => {
    const box = defineFunction({
      whenSplit: "refuse",
      version,
      state: { old: crdt.counter(), fresh: crdt.counter() },
      ...(version > 1 && {
        migrate: ({
          old,
          fresh,
        }: Record<"old" | "fresh", { value: number; add(n: number): void }>) =>
          fresh.add(old.value - fresh.value),
      }),
      handlers: {
        put: (ctx) => ctx.state.old.add(7),
        look: (ctx, key: string): number => ctx.transact(box, key).state.fresh.value,
      },
    });
    return { box };
  };
  await using cluster = await createTestCluster({ functions: partsOf(1) });
  await cluster.client.get("box", "{s}b").put();
  for (const { id } of cluster.nodes) {
    cluster.crash(id);
    await cluster.restart(id, { functions: partsOf(2) });
    await cluster.settled();
  }
  assert.equal(await cluster.client.get("box", "{s}a").look("{s}b"), 7);
});

test("mistakes change nothing, and say what to do", async () => {
  await using bank = await open(1);
  const a = bank.at("a");
  const mistakes = [
    [() => a.pay([1, "{s}b", "bob"]), /another tag .* "\{shop\}ann" .* or use ctx.send/],
    [() => bank.client.get("account", "ann").pay([1, "bob"]), /another tag/],
    [() => a.unsaved("{s}b"), /not written back/],
    [() => a.peek("{s}b"), /a query can only read/],
    [() => a.fill([64, 1]), /can have 64 keys/],
    [() => a.fill([10, 900_000]), /can write 8388608 bytes/],
    [() => a.askBack("{s}b"), /\{s\}a/],
  ] as const;
  for (const [call, message] of mistakes)
    await assert.rejects(call(), { message, retryable: false });
  await a.keep("{s}b");
  assert.deepEqual(late, ["cancelled"]);
  assert.equal((await bank.client.total("account")).count, 0);
  await a.fill([63, 1]);
});

test("a handler may await before or after it joins a key, which may serve in a split", async () => {
  await using bank = await open(1);
  await Promise.all([bank.at("a").before("{s}b"), bank.at("c").after("{s}b")]);
  await bank.at("a").loosen("{s}b");
  assert.equal(await bank.at("b").balance(), 2);
  assert.equal(await bank.client.get("loose", "{s}b").count(), 1);
});

test("never without a majority, even for a caller who would accept that", async () => {
  await using bank = await open();
  await bank.at("a").pay([1, "{s}b"]);
  const primary = bank.primaryOf("account", "{s}a");
  bank.split(
    [primary],
    bank.nodes.map(({ id }) => id).filter((id) => id !== primary),
  );
  await bank.advance(10_000);
  const cutOff = bank
    .node(primary)
    .get("account", "{s}a")
    .with({ whenSplit: "serve", timeoutMs: 3_000 });
  await assert.rejects(cutOff.pay([1, "{s}b"]), { code: "unavailable", indeterminate: false });
  bank.heal();
  await bank.settled();
  assert.deepEqual(await bank.balances("a", "b"), [-1, 1]);
});
