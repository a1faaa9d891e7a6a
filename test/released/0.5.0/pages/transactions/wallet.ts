// wallet.ts
import { crdt, defineFunction, internal, transaction } from "latticework";

export const wallet = defineFunction({
  whenSplit: "refuse",
  state: { balance: crdt.counter(), frozen: crdt.flag() },
  handlers: {
    receive: internal((ctx, amount: number) => {
      if (ctx.state.frozen.value) ctx.fail("failed_precondition", "this wallet is frozen");
      ctx.state.balance.add(amount);
    }),
    pay: transaction(async (ctx, { to, amount }: { to: string; amount: number }): Promise<void> => {
      await ctx.get(wallet, to).receive(amount);
      if (!(amount > 0 && amount <= ctx.state.balance.value))
        ctx.fail("failed_precondition", "too little"); // undoes `receive` too
      ctx.state.balance.add(-amount);
    }),
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

export const bank = defineFunction({
  // Reads all wallets at one moment, and can be watched.
  queries: {
    balances: transaction((ctx, keys: string[]) => ctx.queryMany(wallet, keys, "balance")),
  },
});
