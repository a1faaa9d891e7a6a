// leaderboard.ts
import { crdt, defineFunction } from "latticework";

export const leaderboard = defineFunction({
  whenSplit: "refuse",
  state: {
    scores: crdt.table<number, string>(),
    ranking: crdt.table<{ player: string; score: number }>(),
  },
  handlers: {
    setScore({ state }, { player, score }: { player: string; score: number }) {
      const before = state.scores.get(player);
      if (before !== undefined) state.ranking.delete([-before, player]);
      state.scores.set(player, score);
      state.ranking.set([-score, player], { player, score });
    },
  },
  queries: {
    top: ({ state }) => state.ranking.range({ limit: 10 }).map(([, place]) => place),
    rank({ state }, player: string) {
      const score = state.scores.get(player);
      return score === undefined ? null : 1 + state.ranking.count({ lt: [-score] });
    },
  },
});
