/** A handler that catches the runtime's errors never commits half of its work. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const wallet = defineFunction({
  state: { balance: crdt.counter(), note: crdt.register(""), dropped: crdt.counter() },
  events: { paid: event<string>() },
  handlers: {
    add: (ctx, amount: number) => ctx.state.balance.add(amount),
    hold: (ctx) => ctx.sleep(500),
    pay(ctx, { to, mistake = "" }: { to: string; mistake?: string }): boolean {
      try {
        ctx.state.balance.add(-4);
        const other = ctx.transact(wallet, to);
        if (mistake === "value") other.state.note.set(new Date() as never);
        if (mistake === "own value") ctx.state.balance.add(NaN);
        if (mistake === "event") other.emit("paid", "x".repeat(2_000_000));
        if (mistake === "refusal") ctx.fail("failed_precondition", "closed");
        other.state.balance.add(4);
        return true;
      } catch (cause) {
        if (mistake === "wrapped") throw new Error("the payment failed", { cause });
        if (mistake === "translated") ctx.fail("not_found", "no such payee");
        return false;
      }
    },
    fillOutbox(ctx): void {
      ctx.send(wallet, "slow").hold();
      for (let count = 1; count < 1_024; count++) ctx.send(wallet, "slow").add(0);
    },
    payBySend(ctx, { to, debitsFirst }: { to: string; debitsFirst: boolean }): boolean {
      try {
        if (debitsFirst) ctx.state.balance.add(-4);
        ctx.send(wallet, to).add(4);
        if (!debitsFirst) ctx.state.balance.add(-4);
        return true;
      } catch {
        ctx.state.dropped.add(1);
        return false;
      }
    },
    async payByCall(ctx, to: string): Promise<boolean> {
      ctx.state.balance.add(-4);
      await ctx.sleep(100);
      return ctx
        .get(wallet, to)
        .add(4)
        .then(
          () => true,
          () => false,
        );
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value, dropped: (ctx) => ctx.state.dropped.value },
});

async function open() {
  const cluster = await createTestCluster({ functions: { wallet }, nodes: 1, partitions: 4 });
  const [ann, bob] = [
    cluster.client.get("wallet", "{s}ann"),
    cluster.client.get("wallet", "{s}bob"),
  ];
  const balances = async () => [await ann.balance(), await bob.balance()];
  return Object.assign(cluster, { ann, bob, balances });
}

test("a transaction that meets a held key is retried, whatever its handler makes of the error", async () => {
  await using bank = await open();
  for (const mistake of ["", "wrapped", "translated"]) {
    const held = bank.bob.hold();
    await bank.advance(50);
    assert.equal(await bank.ann.pay({ to: "{s}bob", mistake }), true);
    await held;
  }
  assert.deepEqual(await bank.balances(), [-12, 12]);
});

test("a caught error inside a transaction fails the call, and changes no key", async () => {
  await using bank = await open();
  for (const [to, mistake, code] of [
    ["bob", "", "invalid_argument"],
    ["", "", "invalid_argument"],
    ["bob", "translated", "not_found"],
    ["{s}bob", "value", "invalid_argument"],
    ["{s}bob", "own value", "invalid_argument"],
    ["{s}bob", "event", "too_large"],
    ["{s}bob", "refusal", "failed_precondition"],
  ] as const) {
    await assert.rejects(bank.ann.pay({ to, mistake }), { code }, `${to} ${mistake}`);
  }
  assert.deepEqual(await bank.balances(), [0, 0]);
});

test("a refusal of ctx.transact names its call once", async () => {
  await using bank = await open();
  await assert.rejects(bank.ann.pay({ to: "bob" }), {
    message: /^wallet\/\{s\}ann pay: ctx\.transact: wallet\/bob has another tag/,
  });
});

test("a full outbox can be caught before a change, and has the call retried after one", async () => {
  await using bank = await open();
  await bank.ann.fillOutbox();
  assert.equal(await bank.ann.payBySend({ to: "slow", debitsFirst: false }), false);
  assert.equal(await bank.ann.payBySend({ to: "slow", debitsFirst: true }), true);
  await bank.settled();
  const slow = bank.client.get("wallet", "slow");
  assert.deepEqual(
    [await bank.ann.balance(), await slow.balance(), await bank.ann.dropped()],
    [-4, 4, 1],
  );
});

test("of two handlers that call each other, the aborted one is retried although it catches", async () => {
  await using bank = await open();
  const paid = await Promise.all([bank.ann.payByCall("{s}bob"), bank.bob.payByCall("{s}ann")]);
  assert.deepEqual(
    [paid, await bank.balances()],
    [
      [true, true],
      [0, 0],
    ],
  );
});
