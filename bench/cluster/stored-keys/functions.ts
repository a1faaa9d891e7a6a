/** The functions of a shop. They make up their own data, so that the caller's speed does not matter. */
import { crdt, defineFunction } from "latticework";
import { messages, orderLines, type Message, type OrderLine } from "./data.ts";

const order = defineFunction({
  state: { customer: crdt.register(""), status: crdt.register(""), lines: crdt.map<OrderLine>() },
  index: { customer: (state) => state.customer.value },
  handlers: {
    place({ state, key }, lineCount: number) {
      state.customer.set(`customer-${key.slice(-2)}`);
      state.status.set(`placed ${key}`);
      for (const [sku, line] of orderLines.slice(0, lineCount)) state.lines.set(sku, line);
    },
    mark: ({ state }, status: string) => state.status.set(status),
  },
  queries: {
    status: ({ state }) => state.status.value,
    lines: ({ state }) => Object.fromEntries(state.lines.entries()),
  },
});

const chat = defineFunction({
  state: { messages: crdt.table<Message>() },
  handlers: {
    append({ state }, count: number) {
      const { size } = state.messages;
      for (let row = size; row < size + count; row++)
        state.messages.set(row, messages[row % messages.length]!);
    },
  },
  queries: {
    lastPage: ({ state }) => state.messages.range({ descending: true, limit: messages.length }),
  },
});

export const functions = { order, chat };
export type Functions = typeof functions;
