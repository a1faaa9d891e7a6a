/** Orders that can be found and added up, and customers who earn points for them. */
import { crdt, defineFunction, event, internal, on } from "latticework";

export interface Purchase {
  readonly customer: string;
  readonly product: string;
  readonly cents: number;
}

export const order = defineFunction({
  state: { purchase: crdt.register<Purchase | null>(null), shipped: crdt.flag() },
  // Both sides of a split could place the same order.
  whenSplit: "refuse",
  events: { placed: event<Purchase>(), shipped: event() },
  index: {
    product: ({ purchase }) => purchase.value?.product,
    cents: ({ purchase }) => purchase.value?.cents,
    open: ({ shipped }) => !shipped.value,
  },
  handlers: {
    place({ state, emit, fail }, purchase: Purchase) {
      if (state.purchase.value !== null) fail("already_exists", "this order was placed before");
      state.purchase.set(purchase);
      emit("placed", purchase);
    },
    ship({ state, emit, fail }) {
      if (state.purchase.value === null) fail("not_found", "there is no such order");
      if (state.shipped.value) return;
      state.shipped.enable();
      emit("shipped");
    },
  },
});

export const customer = defineFunction({
  state: { points: crdt.counter() },
  follows: [on(order.events.placed, (purchase) => purchase.customer, "reward")],
  handlers: {
    reward: internal(({ state }, { cents }: Purchase) => {
      state.points.add(Math.floor(cents / 100));
    }),
  },
  queries: { points: ({ state }) => state.points.value },
});

export const functions = { order, customer };
export type Functions = typeof functions;
