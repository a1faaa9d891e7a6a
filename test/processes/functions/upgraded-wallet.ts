/** Transactions between any keys, which need 0.5.0 or later. */
import { crdt, defineFunction, transaction } from "latticework";

export const wallet = defineFunction({
  // Calls wait out a slow restart, as those of `tally` do.
  deadlineMs: 120_000,
  whenSplit: "refuse",
  state: { balance: crdt.counter() },
  index: { balance: (state) => state.balance.value },
  handlers: {
    receive: (ctx) => ctx.state.balance.add(1),
    pay: transaction(async (ctx, to: string): Promise<void> => {
      ctx.state.balance.add(-1);
      await ctx.get(wallet, to).receive();
    }),
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
