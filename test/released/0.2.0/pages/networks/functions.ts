// functions.ts
import { crdt, defineFunction } from "latticework";

const cart = defineFunction({
  state: { items: crdt.map(crdt.counter()) },
  handlers: { add: (ctx, item: string) => ctx.state.items.at(item).add(1) },
});

export const functions = { cart };
