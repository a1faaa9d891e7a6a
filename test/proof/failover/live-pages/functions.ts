/** The functions of the proof `live-pages`: shops with indexed orders, and the pages that show them. */
import { crdt, defineFunction } from "latticework";

const order = defineFunction({
  state: {
    head: crdt.register({ shop: "", number: 0, cents: 0 }),
    lines: crdt.register<string[]>([]),
  },
  index: {
    shop: ({ head }) => head.value.shop,
    number: ({ head }) => head.value.number,
    cents: ({ head }) => head.value.cents,
  },
  handlers: {
    place({ state }, head: { shop: string; number: number; cents: number }) {
      state.head.set(head);
      state.lines.set(Array.from({ length: 10 }, (_, line) => `item ${head.number + line}`));
    },
  },
  queries: { head: ({ state }) => state.head.value },
});

const shop = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    async sell(ctx, cents: number) {
      const number = ctx.state.count.value + 1;
      await ctx.get(order, `${ctx.key}.${number}`).place({ shop: ctx.key, number, cents });
      ctx.state.count.add(1);
    },
  },
  queries: { count: ({ state }) => state.count.value },
});

const page = defineFunction({
  handlers: {},
  queries: {
    async newest(ctx) {
      const found = ctx.find(
        order,
        { shop: ctx.key },
        { order: "number", descending: true, limit: 10 },
      );
      const { items } = await found.page({ query: "head" });
      return { items, count: await ctx.get(shop, ctx.key).count() };
    },
    async takings(ctx) {
      const { count, sum } = await ctx.total(order, { where: { shop: ctx.key }, sum: "cents" });
      return { count, sum };
    },
  },
});

export const functions = { order, shop, page };
export type Functions = typeof functions;
