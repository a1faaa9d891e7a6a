// functions.ts
import { crdt, defineFunction } from "latticework";
import { board } from "./board.ts";

export const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    deposit(ctx, amount: number) {
      ctx.state.balance.add(amount);
    },
    withdraw(ctx, amount: number) {
      ctx.state.balance.add(-amount);
      return amount;
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

export const functions = { account, board };
export type Functions = typeof functions;
