// functions.ts
import { crdt, defineFunction } from "latticework";

const user = defineFunction({
  state: { name: crdt.register(""), team: crdt.register("") },
  handlers: {
    rename: (ctx, name: string) => ctx.state.name.set(name),
    moveTo: (ctx, team: string) => ctx.state.team.set(team),
  },
  queries: { name: (ctx) => ctx.state.name.value, team: (ctx) => ctx.state.team.value },
});

const issue = defineFunction({
  state: { team: crdt.register(""), author: crdt.register("") },
  index: { team: (state) => state.team.value },
  handlers: {
    file(ctx, team: string) {
      ctx.state.team.set(team);
      ctx.state.author.set(ctx.caller.principal ?? "guest");
    },
  },
  queries: { authorName: (ctx) => ctx.get(user, ctx.state.author.value).name() },
});

// This function has no state. Its key is the name of a team.
const board = defineFunction({
  queries: {
    async issues(ctx) {
      const team = await ctx.get(user, ctx.caller.principal ?? "guest").team();
      if (team !== ctx.key) ctx.fail("permission_denied", "you are not in this team");
      return ctx.find(issue, { team }, { limit: 50 }).page({ query: "authorName" });
    },
  },
});

export const functions = { user, issue, board };
