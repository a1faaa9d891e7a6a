/** A room that knows who is in it, also when they go without a word. */
import { crdt, defineFunction, internal } from "latticework";

export const room = defineFunction({
  // By connection: one person may be here from several tabs, and a reload makes a new one.
  state: { guests: crdt.map<string>() },
  handlers: {
    join(ctx, name: string) {
      if (ctx.caller.type !== "client") return;
      ctx.state.guests.set(ctx.caller.id, name);
      ctx.whileConnected("leave", ctx.caller.id, { graceMs: 2_000 });
    },
    leave: internal((ctx, connection: string) => {
      ctx.state.guests.delete(connection);
    }),
  },
  queries: { names: (ctx) => [...new Set(ctx.state.guests.values())].sort() },
});

export const functions = { room };
export type Functions = typeof functions;
