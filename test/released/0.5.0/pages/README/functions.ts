// functions.ts
import { crdt, defineFunction } from "latticework";

export const cart = defineFunction({
  state: { items: crdt.map(crdt.counter()) },
  handlers: { add: (ctx, item = "tea") => ctx.state.items.at(item).add(1) },
  queries: { items: (ctx) => Object.fromEntries(ctx.state.items.entries()) },
});
