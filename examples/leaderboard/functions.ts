/** A leaderboard: the best score of each player, in one table by player and in one by score. */
import { crdt, defineFunction, type QueryContext } from "latticework";

interface Score {
  readonly player: string;
  readonly score: number;
}

export interface Place extends Score {
  readonly rank: number;
}

/** The most places that `top` returns. */
const placesMax = 100;

const state = {
  scores: crdt.table<number, string>(),
  /** The row key is `[-score, player]`, so the highest score comes first. */
  ranking: crdt.table<Score>(),
};

export const leaderboard = defineFunction({
  description: "The best scores of one game. The key names the game.",
  state,
  handlers: {
    /** Returns whether this is the player's new best score. */
    submit(ctx, { player, score }: Score): boolean {
      if (typeof score !== "number") ctx.fail("invalid_argument", "the score must be a number");
      const { scores, ranking } = ctx.state;
      const before = scores.get(player);
      if (before !== undefined) {
        if (score <= before) return false;
        ranking.delete([-before, player]);
      }
      scores.set(player, score);
      ranking.set([-score, player], { player, score });
      return true;
    },
  },
  queries: {
    top(ctx, count: number): Place[] {
      const rows = ctx.state.ranking.range({ limit: Math.min(count, placesMax) });
      return rows.map(([, score]) => ranked(ctx, score));
    },
    placeOf(ctx, player: string): Place | null {
      const score = ctx.state.scores.get(player);
      return score === undefined ? null : ranked(ctx, { player, score });
    },
  },
});

/** Only higher scores are counted, so equal scores share a rank. */
function ranked(ctx: QueryContext<typeof state>, { player, score }: Score): Place {
  return { rank: 1 + ctx.state.ranking.count({ lt: [-score] }), player, score };
}

export const functions = { leaderboard };
export type Functions = typeof functions;
