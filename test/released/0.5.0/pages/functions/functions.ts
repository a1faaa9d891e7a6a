// functions.ts
import { crdt, defineFunction } from "latticework";

// Without this, both sides of a split network could spend the same money.
const define = defineFunction.with({ whenSplit: "refuse" });

export const account = define({
  state: { balance: crdt.counter() },
  handlers: {
    deposit(ctx, amount: number) {
      ctx.state.balance.add(amount);
    },
    transfer(ctx, { to, amount }: { to: string; amount: number }): void {
      const balance = ctx.state.balance.value;
      if (!(amount > 0)) ctx.fail("invalid_argument", "the amount must be positive");
      if (balance < amount) ctx.fail("failed_precondition", "too little money", { balance });
      ctx.state.balance.add(-amount);
      ctx.send(account, to).deposit(amount);
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

export const functions = { account }; // what nodes and tests are given
