// home.ts
import { defineFunction } from "latticework";
import { poll } from "./poll.ts";

export const home = defineFunction({
  handlers: {},
  queries: {
    newest: async (ctx, cursor?: string) =>
      ctx
        .find(poll, {}, { order: "createdAt", descending: true, limit: 20 })
        .page({ query: "result", cursor }),
  },
});
