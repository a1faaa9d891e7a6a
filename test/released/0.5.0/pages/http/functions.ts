// functions.ts
import { crdt, defineFunction } from "latticework";

export const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    deposit(ctx, amount: number) {
      ctx.state.balance.add(amount);
      return ctx.state.balance.value;
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
