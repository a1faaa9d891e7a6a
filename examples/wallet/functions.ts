import { crdt, defineFunction, internal, transaction } from "latticework";

const wallet = defineFunction({
  state: { balance: crdt.counter(), frozen: crdt.flag() },
  handlers: {
    freeze: (ctx) => ctx.state.frozen.enable(),
    receive: internal((ctx, amount: number) => {
      if (ctx.state.frozen.value) ctx.fail("failed_precondition", `${ctx.key} is frozen`);
      ctx.state.balance.add(amount);
    }),
    pay: transaction(async (ctx, { to, amount }: { to: string; amount: number }): Promise<void> => {
      if (!(amount > 0 && amount <= ctx.state.balance.value))
        ctx.fail("failed_precondition", `${ctx.key} cannot pay ${amount}`);
      ctx.state.balance.add(-amount);
      await ctx.get(wallet, to).receive(amount);
    }),
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

const bank = defineFunction({
  queries: {
    balances: transaction((ctx, keys: string[]) => ctx.queryMany(wallet, keys, "balance")),
  },
});

export const functions = { wallet, bank };
