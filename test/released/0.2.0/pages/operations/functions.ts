// functions.ts
import { crdt, defineFunction } from "latticework";

export const shop = defineFunction({
  state: { isOpen: crdt.flag(), sold: crdt.counter() },
  handlers: {
    unlock: (ctx) => ctx.state.isOpen.enable(),
    sell(ctx) {
      if (!ctx.state.isOpen.value) ctx.fail("failed_precondition", "the shop is closed");
      ctx.state.sold.add(1);
    },
  },
  queries: { sold: (ctx) => ctx.state.sold.value },
});

export const cart = defineFunction({
  state: { trace: crdt.register("") },
  handlers: {
    checkOut(ctx) {
      ctx.state.trace.set(ctx.trace.traceId);
      ctx.send(shop, "main").sell();
    },
  },
  queries: { trace: (ctx) => ctx.state.trace.value },
});

export const functions = { cart, shop };
