/** Carts of any size, which a node fills by itself, so that the client's speed does not matter. */
import { crdt, defineFunction } from "latticework";
import { orderLines, type OrderLine } from "../stored-keys/data.ts";

const cart = defineFunction({
  state: { lines: crdt.map<OrderLine>(), visits: crdt.counter() },
  handlers: {
    fill(ctx, lineCount: number) {
      for (const [sku, line] of orderLines.slice(0, lineCount)) ctx.state.lines.set(sku, line);
    },
    write(ctx) {
      ctx.state.visits.add(1);
      return ctx.state.lines.size;
    },
  },
  queries: { read: (ctx) => ctx.state.lines.size },
});

export const functions = { cart };
export type Functions = typeof functions;
