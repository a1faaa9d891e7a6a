/** Tables are typed by their values and row keys, and read-only in queries. */
import { defineFunction } from "../../src/definition/define-function.ts";
import { crdt, type Plain } from "../../src/definition/kinds.ts";

interface Message {
  readonly text: string;
}
type Key = [at: number, id: string];

export const room = defineFunction({
  state: {
    messages: crdt.table<Message, Key>(),
    scores: crdt.table<number, string>(),
    paths: crdt.table<null, string[]>(),
    untyped: crdt.table(),
  },
  handlers: {
    say({ state }, text: string) {
      state.messages.set([1, "a"], { text });
      state.messages.delete([1, "a"] as const);
      state.untyped.set([1, "a"], { text });
      state.untyped.set("a", state.paths.count({ prefix: ["a"] }));
      // @ts-expect-error the type of the value
      state.messages.set([1, "a"], text);
      // @ts-expect-error a row needs its whole key
      state.messages.set([1], { text });
      // @ts-expect-error a date is no row key
      state.untyped.set(new Date(), 1);
      return state.untyped.range({ prefix: "a" });
    },
  },
  queries: {
    page({ state }, before?: Key): [Key, Message][] {
      state.messages.count({ gte: [1], prefix: [1] });
      state.scores.count({ prefix: "a" });
      // @ts-expect-error bounds on array keys are arrays
      state.messages.count({ gte: 1 });
      // @ts-expect-error the type of the first item
      state.messages.count({ gte: ["a"] });
      // @ts-expect-error queries cannot write
      state.messages.clear();
      return state.messages.range({ lt: before, descending: true, limit: 50 });
    },
  },
});

export const shape = { rows: crdt.table<Message>() };
export const plain: Plain<typeof shape> = { rows: { size: 1 } };

// @ts-expect-error a boolean is no row key
crdt.table<Message, boolean>();
// @ts-expect-error a map cannot hold tables
defineFunction({ state: { nested: crdt.map(crdt.table()) }, handlers: {} });
