// room.ts
import { crdt, defineFunction, internal } from "latticework";

export const room = defineFunction({
  state: {
    messages: crdt.table<{ author: string }, number>(),
    byAuthor: crdt.table<true, [author: string, id: number]>(),
  },
  index: { unfilled: (state) => state.messages.size - state.byAuthor.size },
  handlers: {
    say({ state }, { id, author }: { id: number; author: string }) {
      state.messages.set(id, { author });
      state.byAuthor.set([author, id], true);
    },
    backfill: internal((ctx, after?: number) => {
      const rows = ctx.state.messages.range({ gt: after, limit: 1_000 });
      for (const [id, { author }] of rows) ctx.state.byAuthor.set([author, id], true);
      const last = rows.at(-1);
      if (last) ctx.schedule("backfill", { inMs: 10, id: "backfill" }, last[0]);
    }),
  },
});
