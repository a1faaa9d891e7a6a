/** What backups hold since format 2: sends and events under way. Never edit it, nor them. */
import { crdt, defineFunction, event, on } from "latticework";

const till = defineFunction({
  state: { taken: crdt.counter() },
  handlers: {
    take: (ctx, amount: number) => ctx.state.taken.add(amount),
    refuse() {
      throw new Error("closed");
    },
  },
});

const shop = defineFunction({
  state: { sold: crdt.counter() },
  events: { sold: event<number>() },
  handlers: {
    sell(ctx, amount: number) {
      ctx.state.sold.add(amount);
      ctx.send(till, ctx.key).take(amount);
      ctx.emit("sold", amount);
    },
    bounce: (ctx) => ctx.send(till, "closed").refuse(),
  },
});

const ledger = defineFunction({
  state: { booked: crdt.counter() },
  follows: [on(shop.events.sold, "book")],
  handlers: {
    subscribe: (ctx, key: string) => ctx.follow(shop, key),
    book: (ctx, amount: number) => ctx.state.booked.add(amount),
  },
});

export const functions = { till, shop, ledger };
