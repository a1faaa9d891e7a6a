/** Functions of the proof `crowds`: one key that everybody calls. */
import { crdt, defineFunction } from "latticework";

export const poll = defineFunction({
  description: "Counts votes, and remembers nobody.",
  state: { votes: crdt.counter() },
  handlers: {
    vote({ state }) {
      state.votes.add(1);
      return state.votes.value;
    },
    async voteSlowly(ctx) {
      await ctx.sleep(1);
      ctx.state.votes.add(1);
    },
    /** Answers so many characters. */
    describe({ state }, length: number) {
      state.votes.add(1);
      return "x".repeat(length);
    },
  },
  queries: { votes: ({ state }) => state.votes.value },
});

export const functions = { poll };
export type Functions = typeof functions;
