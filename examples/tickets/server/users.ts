/** Lets the operator, who alone has a grant for it, look a user up: `npx latticework query users read ann@example.org`. */
import { userOf } from "latticework/better-auth";
import { define } from "@/server/define";

export const users = define({
  description: "A user of Better Auth. The key is an id or an address",
  queries: { read: (ctx) => userOf(ctx, ctx.key.includes("@") ? { email: ctx.key } : ctx.key) },
});
