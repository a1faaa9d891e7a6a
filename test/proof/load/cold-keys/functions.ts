/** An order with a long text, and a count of the calls that have changed it. */
import { crc32 } from "node:zlib";
import { crdt, defineFunction } from "latticework";

const order = defineFunction({
  state: { text: crdt.register(""), changes: crdt.counter() },
  handlers: {
    place(ctx, text: string): void {
      ctx.state.text.set(text);
      ctx.state.changes.add(1);
    },
    amend(ctx): void {
      ctx.state.changes.add(1);
    },
  },
  queries: {
    check: (ctx) => ({ crc: crc32(ctx.state.text.value), changes: ctx.state.changes.value }),
  },
});

export const functions = { order };
export type Functions = typeof functions;
