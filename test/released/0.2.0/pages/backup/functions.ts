// functions.ts
import { crdt, defineFunction } from "latticework";

export const cart = defineFunction({
  state: { lines: crdt.map(crdt.counter()) },
  handlers: {
    add(ctx, sku: string) {
      ctx.state.lines.at(sku).add(1);
    },
  },
  queries: { lines: (ctx) => Object.fromEntries(ctx.state.lines.entries()) },
});

export const functions = { cart };
