// home.ts
import { define } from "./define.ts";
import { poll } from "./poll.ts";

export const home = define({
  queries: {
    newest: async (ctx, cursor?: string) =>
      ctx
        .find(poll, {}, { order: "createdAt", descending: true, limit: 20 })
        .page({ query: "result", cursor }),
    search: async (ctx, typed: string) =>
      ctx.find(poll, { question: { words: typed } }).page({ query: "result" }),
  },
});
