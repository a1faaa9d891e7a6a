// wallet.ts
import { crdt, defineFunction, internal } from "latticework";

export const wallet = defineFunction({
  state: { money: crdt.counter() },
  handlers: { fill: internal((ctx, amount: number) => ctx.state.money.add(amount)) },
  queries: { money: (ctx) => ctx.state.money.value },
});
