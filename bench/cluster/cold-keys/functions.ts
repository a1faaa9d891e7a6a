/** Carts of any size, which a node fills by itself, so that the client's speed does not matter. */
import { randomBytes } from "node:crypto";
import { crdt, defineFunction } from "latticework";

export interface CartSize {
  readonly lineCount: number;
  readonly lineBytes: number;
}

const cart = defineFunction({
  state: { lines: crdt.map<string>(), visits: crdt.counter() },
  handlers: {
    fill(ctx, { lineCount, lineBytes }: CartSize) {
      const bytes = randomBytes((lineCount * lineBytes) / 2);
      for (let line = 0; line < lineCount; line++) {
        const from = (line * lineBytes) / 2;
        ctx.state.lines.set(`sku-${line}`, bytes.toString("hex", from, from + lineBytes / 2));
      }
    },
    write(ctx) {
      ctx.state.visits.add(1);
      return ctx.state.lines.size;
    },
  },
  queries: { read: (ctx) => ctx.state.lines.size },
});

export const functions = { cart };
export type Functions = typeof functions;
