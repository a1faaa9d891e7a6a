/** A cart that sends its orders to a shop, which refuses them while it is closed. */
import { crdt, defineFunction } from "latticework";

export const shop = defineFunction({
  state: { isOpen: crdt.flag(), sold: crdt.counter() },
  handlers: {
    unlock: (ctx) => ctx.state.isOpen.enable(),
    sell(ctx, quantity: number) {
      if (!ctx.state.isOpen.value) ctx.fail("failed_precondition", `${ctx.key} is closed`);
      ctx.state.sold.add(quantity);
    },
  },
  queries: { sold: (ctx) => ctx.state.sold.value },
});

export const cart = defineFunction({
  state: { ordered: crdt.counter() },
  handlers: {
    order(ctx, quantity: number) {
      ctx.state.ordered.add(quantity);
      ctx.send(shop, "main").sell(quantity);
    },
  },
});

export const functions = { cart, shop };
export type Functions = typeof functions;
