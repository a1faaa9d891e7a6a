// functions.ts
import { crdt, defineFunction } from "latticework";
import { chat } from "./chat.ts";

export const functions = {
  chat,
  cart: defineFunction({
    state: { items: crdt.map(crdt.counter()), owner: crdt.register("") },
    handlers: {
      add(ctx, item: string) {
        ctx.state.items.at(item).add(1);
        ctx.state.owner.set(ctx.caller.principal ?? "");
      },
    },
    queries: {
      items: (ctx) => Object.fromEntries(ctx.state.items.entries()),
      owner: (ctx) => ctx.state.owner.value,
    },
  }),
};
export type Functions = typeof functions;
