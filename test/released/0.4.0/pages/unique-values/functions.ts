// functions.ts
import { crdt, defineFunction } from "latticework";

const user = defineFunction({
  state: { email: crdt.register("") },
  handlers: {
    async setEmail(ctx, email: string) {
      await ctx.claim("email", email.toLowerCase()); // already_exists if another user has it
      ctx.state.email.set(email);
    },
    claimEmail: (ctx) => ctx.claim("email", ctx.state.email.value.toLowerCase() || null),
  },
});

export const functions = { user };
