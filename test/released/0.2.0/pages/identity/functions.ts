// functions.ts
import { crdt, defineFunction } from "latticework";

export const poll = defineFunction({
  state: { votes: crdt.map(crdt.register("")) },
  handlers: {
    vote(ctx, choice: string) {
      const voter = ctx.caller.principal;
      if (voter === undefined) return ctx.fail("unauthenticated", "sign in to vote");
      ctx.state.votes.at(voter).set(choice);
    },
  },
});
