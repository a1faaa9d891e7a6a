/** A user's name and teams. The key is the username, and each user is granted only their own. */
import { defineFunction } from "latticework";
import { team } from "./team.ts";
import { user } from "./user.ts";

export const home = defineFunction({
  queries: {
    async overview(ctx) {
      const teams = [];
      for await (const { key, values } of ctx.find(team, { member: ctx.key }, { order: "name" })) {
        teams.push({ id: key, name: values.name });
      }
      return { me: await ctx.get(user, ctx.key).profile(), teams };
    },
  },
});
