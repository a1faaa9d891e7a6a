/** A chat room that keeps all its messages in one table. */
import { crdt, defineFunction } from "latticework";

export type MessageKey = readonly [sentAt: number, id: string];
export type Row = readonly [MessageKey, { readonly from: string; readonly text: string }];

export const room = defineFunction({
  state: { messages: crdt.table<Row[1], MessageKey>() },
  handlers: {
    say(ctx, rows: readonly Row[]): void {
      for (const row of rows) ctx.state.messages.set(...row);
    },
    /** Appends a row and deletes the oldest one, so that the table keeps its size. */
    slide(ctx, { row, oldest }: { row: Row; oldest: MessageKey }): void {
      ctx.state.messages.set(...row);
      ctx.state.messages.delete(oldest);
    },
  },
  queries: {
    page: (ctx, range: { gte: MessageKey; limit: number }) => ctx.state.messages.range(range),
    last: (ctx, limit: number) => ctx.state.messages.range({ descending: true, limit }),
    rank: (ctx, key: MessageKey) => ctx.state.messages.count({ lt: key }),
    size: (ctx) => ctx.state.messages.size,
  },
});

export const functions = { room };
export type Functions = typeof functions;
