// helpers.ts
import { crdt, defineFunction, type HandlerContext, type QueryContext } from "latticework";

const state = { lines: crdt.map(crdt.counter()), changedAt: crdt.register(0) };

function count(ctx: QueryContext<typeof state>): number {
  return [...ctx.state.lines.values()].reduce((sum, quantity) => sum + quantity, 0);
}

function change(ctx: HandlerContext<typeof state>, sku: string, by: number): number {
  ctx.state.lines.at(sku).add(by);
  ctx.state.changedAt.set(ctx.now());
  return count(ctx);
}

export const basket = defineFunction({
  state,
  handlers: {
    add: (ctx, sku: string) => change(ctx, sku, 1),
    remove: (ctx, sku: string) => change(ctx, sku, -1),
  },
  queries: { count },
});
