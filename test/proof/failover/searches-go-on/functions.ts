/** The functions of the proof `searches-go-on`: indexed orders. */
import { crdt, defineFunction, words } from "latticework";

/** @param factor scales an indexed value, so that a release can differ in every row */
export function defineOrder(factor: number) {
  return defineFunction({
    state: { customer: crdt.register(""), title: crdt.register(""), paid: crdt.counter() },
    index: {
      customer: ({ customer }) => customer.value,
      text: words(({ title }) => title.value),
      paid: ({ paid }) => paid.value,
      rank: ({ title }) => factor * title.value.length,
    },
    handlers: {
      place({ state }, order: { customer: string; title: string }) {
        state.customer.set(order.customer);
        state.title.set(order.title);
      },
      pay: ({ state }) => state.paid.add(1),
    },
  });
}

export const functions = { order: defineOrder(1) };
export type Functions = typeof functions;
