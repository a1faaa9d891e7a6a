/** A small function, and the options of a quiet node with it. */
import { crdt, defineFunction } from "../../../src/entry/main.ts";

const tally = defineFunction({
  watchState: true,
  state: { count: crdt.counter() },
  handlers: {
    add(ctx, amount: number) {
      ctx.state.count.add(amount);
      return ctx.state.count.value;
    },
    touch: () => undefined,
  },
  queries: { closed: (ctx) => ctx.fail("failed_precondition", "closed for good") },
});
const note = defineFunction({
  state: { body: crdt.text() },
  documents: { read: true, write: true },
  handlers: {},
  queries: { body: (ctx) => ctx.state.body.toString() },
});

export const tallyOptions = {
  functions: { tally, note },
  listen: { port: 0 },
  logger: "silent",
} as const;
export type TallyFunctions = typeof tallyOptions.functions;
