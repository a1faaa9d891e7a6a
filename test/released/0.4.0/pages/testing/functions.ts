// functions.ts
import { crdt, defineFunction } from "latticework";

export const poll = defineFunction({
  state: { votes: crdt.map(crdt.counter()) },
  handlers: {
    vote(ctx, choice: string) {
      ctx.state.votes.at(choice).add(1);
    },
  },
  queries: {
    result: (ctx) => Object.fromEntries(ctx.state.votes.entries()),
  },
});

export const functions = { poll };
export type Functions = typeof functions;
