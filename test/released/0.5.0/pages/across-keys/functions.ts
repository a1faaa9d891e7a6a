// functions.ts
import { crdt, defineFunction, event, internal, on } from "latticework";

interface Purchase {
  customer: string;
  amount: number;
}

const order = defineFunction({
  state: { customer: crdt.register(""), amount: crdt.counter() },
  index: { customer: (state) => state.customer.value, amount: (state) => state.amount.value },
  events: { placed: event<Purchase>() },
  handlers: {
    place(ctx, purchase: Purchase) {
      ctx.state.customer.set(purchase.customer);
      ctx.state.amount.add(purchase.amount);
      ctx.emit("placed", purchase);
    },
  },
  queries: { receipt: ({ state }) => `${state.customer.value} owes ${state.amount.value}` },
});

const customer = defineFunction({
  state: { spent: crdt.counter() },
  follows: [on(order.events.placed, (purchase) => purchase.customer, "charge")],
  handlers: { charge: internal((ctx, { amount }: Purchase) => ctx.state.spent.add(amount)) },
});

export const functions = { order, customer };
