/** The list of shows. It has no state of its own, so any key will do. */
import { handler } from "latticework";
import { z } from "zod";
import { define } from "@/server/define";
import { show } from "@/shop/show";

const filter = z.object({ search: z.string(), cursor: z.string().optional() });
const dayMs = 86_400_000;
const samples = {
  jazz: { title: "Midnight Jazz Quartet", venue: "The Blue Cellar", price: 32, hue: 275 },
  tempest: { title: "The Tempest", venue: "Harbor Theater", price: 28, hue: 205 },
  comedy: { title: "Stand-up Night", venue: "Café Molière", price: 15, hue: 40 },
  seasons: { title: "The Four Seasons", venue: "Garden Hall", price: 45, hue: 140 },
  neon: { title: "Neon Foxes", venue: "The Blue Cellar", price: 24, hue: 335 },
  swans: { title: "Swan Lake", venue: "Harbor Theater", price: 60, hue: 245 },
};

export const catalog = define({
  handlers: {
    /** Only the operator may call this. Calling it again moves the dates, and keeps the seats. */
    async addSamples(ctx) {
      for (const [index, [key, about]] of Object.entries(samples).entries())
        await ctx.get(show, key).announce({ ...about, at: ctx.now() + (7 + 3 * index) * dayMs });
    },
  },
  queries: {
    /** While watched, this runs again when the matches or their seats change. */
    shows: handler(filter, async (ctx, { search, cursor }) =>
      ctx
        .find(show, { text: { words: search } }, { order: "at", limit: 12 })
        .page({ query: "summary", cursor }),
    ),
  },
});
