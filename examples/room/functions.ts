/** A room that knows who is in it, also when they go without a word. */
import { crdt, defineFunction, internal } from "latticework";

interface Guest {
  /** One person may be here from several devices. */
  readonly device: string;
  readonly name: string;
}

export const room = defineFunction({
  state: { guests: crdt.map<string>() },
  handlers: {
    join(ctx, { device, name }: Guest) {
      ctx.state.guests.set(device, name);
      ctx.whileConnected("leave", device, { graceMs: 2_000 });
    },
    leave: internal((ctx, device: string) => {
      ctx.state.guests.delete(device);
    }),
  },
  queries: { names: (ctx) => [...new Set(ctx.state.guests.values())].sort() },
});

export const functions = { room };
export type Functions = typeof functions;
