/** A cart that asks for a price and tells a shop what was paid. Each of them writes a line to the log. */
import { crdt, defineFunction } from "latticework";

export const price = defineFunction({
  state: { each: crdt.register(3) },
  queries: {
    of(ctx, count: number) {
      ctx.log.info("asked for the price", { count });
      return ctx.state.each.value * count;
    },
  },
});

export const shop = defineFunction({
  state: { income: crdt.counter() },
  handlers: {
    pay(ctx, amount: number) {
      ctx.state.income.add(amount);
      ctx.log.info("was paid", { amount });
    },
  },
  queries: { income: (ctx) => ctx.state.income.value },
});

export const cart = defineFunction({
  state: { orders: crdt.counter() },
  handlers: {
    async checkOut(ctx, count: number): Promise<void> {
      ctx.log.info("checks out");
      ctx.state.orders.add(1);
      const amount = await ctx.get(price, "tea").of(count);
      ctx.send(shop, "main").pay(amount);
    },
  },
});

export const functions = { cart, price, shop };
export type Functions = typeof functions;
