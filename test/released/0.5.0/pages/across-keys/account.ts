// account.ts
import { defineFunction } from "latticework";
import { functions } from "./functions.ts";

// A client that may query account/ann sees Ann's orders, and no others.
export const account = defineFunction({
  queries: {
    orders: async (ctx, cursor?: string) =>
      ctx.find(functions.order, { customer: ctx.key }).page({ query: "receipt", cursor }),
  },
});
