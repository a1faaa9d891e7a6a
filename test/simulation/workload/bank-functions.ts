/**
 * Accounts that begin at 0 and pay each other in every way that promises to take effect once. So their
 * balances add up to 0 whenever nothing is under way, counting the payments that were refused.
 */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt } from "../../../src/definition/kinds.ts";

export const ways = ["send", "event", "ask", "timer", "close", "refuse"] as const;

/** Each account on the route takes the amount and passes it on, in the way that stands beside the next. */
export type Payment = {
  readonly amount: number;
  readonly route: readonly (readonly [way: (typeof ways)[number], key: string])[];
};

/** Emits what it is given to the account that follows it, whose key it has. */
const wire = defineFunction({
  state: {},
  eventsKept: 0,
  events: { paid: event<Payment>() },
  handlers: { carry: (ctx, payment: Payment) => ctx.emit("paid", payment) },
});

const safe = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    add: (ctx, amount: number) => ctx.state.balance.add(amount),
    refuse(_ctx, _amount: number) {
      throw new Error("closed");
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

/** Has the timers and the refused sends, which would end with an account that is closed. */
const clerk = defineFunction({
  state: {},
  handlers: {
    defer: (ctx, payment: Payment) => void ctx.schedule("pass", { inMs: 5 }, payment),
    pass: (ctx, payment: Payment) => ctx.send(wire, ctx.key).carry(payment),
    waste(ctx, { amount, route }: Payment) {
      ctx.send(safe, ctx.key).refuse(1);
      ctx.send(wire, ctx.key).carry({ amount: amount - 1, route });
    },
  },
});

const account = defineFunction({
  state: { balance: crdt.counter() },
  follows: [on(wire.events.paid, (_, key) => key, "take")],
  handlers: {
    pay(ctx, payment: Payment) {
      ctx.state.balance.add(-payment.amount);
      ctx.send(account, ctx.key).take(payment);
    },
    async take(ctx, { amount, route: [next, ...route] }: Payment): Promise<void> {
      const [way, key = ctx.key] = next ?? [];
      const onward = ctx.send(account, key);
      switch (way) {
        case undefined:
          ctx.state.balance.add(amount);
          break;
        case "send":
          onward.take({ amount, route });
          break;
        case "event":
          ctx.send(wire, key).carry({ amount, route });
          break;
        case "ask":
          await ctx.get(safe, key).add(1);
          onward.take({ amount: amount - 1, route });
          break;
        case "timer":
          ctx.send(clerk, key).defer({ amount, route });
          break;
        case "close":
          onward.take({ amount: amount + ctx.state.balance.value, route });
          ctx.delete();
          break;
        case "refuse":
          ctx.send(clerk, key).waste({ amount, route });
      }
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

export const tillTags = ["p", "q", "r"];
export const tillsOf = (tag: string): string[] => ["a", "b", "c"].map((end) => `{${tag}}${end}`);

/** The called till pays the amount to each of the others. */
export type Move = { readonly id: string; readonly to: readonly string[]; readonly amount: number };

/** The tills of a tag pay each other in transactions, so they add up to 0 at every position. */
const till = defineFunction({
  state: { balance: crdt.counter(), moves: crdt.map(crdt.counter()) },
  handlers: {
    move(ctx, { id, to, amount }: Move): void {
      ctx.state.moves.at(id).add(1);
      for (const key of to) {
        const { state } = ctx.transact(till, key);
        state.moves.at(id).add(1);
        state.balance.add(amount);
        ctx.state.balance.add(-amount);
      }
      if (amount % 8 === 0) ctx.fail("failed_precondition", "declined");
    },
    /** Holds its key, and would undo a transaction that got past it. */
    async count(ctx) {
      const before = ctx.state.balance.value;
      await ctx.sleep(50);
      ctx.state.balance.add(before - ctx.state.balance.value);
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

export const bankFunctions = { account, clerk, safe, till, wire };
