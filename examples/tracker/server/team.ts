/**
 * A team, and the only way to its issues. Every user may call it, so each operation but `create`
 * begins with `checkMember`.
 *
 * A team's key is `{id}`, and those of its issues are `{id}1`, `{id}2` and so on. Keys with the same
 * part in braces are stored together, so `ctx.transact` can change them in one commit.
 */
import { crdt, defineFunction, handler, type QueryContext } from "latticework";
import { z } from "zod";
import { refuse, text, username } from "./inputs.ts";
import { issue, status } from "./issue.ts";
import { user } from "./user.ts";

const membersMax = 200;
const number = z.int().positive();
const cursor = z.string().optional();
const filter = z.object({ status: status.optional(), search: z.string().default(""), cursor });

const state = {
  name: crdt.register(""),
  owner: crdt.register(""),
  members: crdt.set<string>(),
  issueCount: crdt.counter(),
};
type Context = QueryContext<typeof state>;

export const team = defineFunction({
  state,
  index: { name: ({ name }) => name.value, member: ({ members }) => [...members.values()] },
  handlers: {
    create: handler(z.object({ name: text(60) }), (ctx, { name }) => {
      const me = ctx.caller.principal ?? ctx.fail("unauthenticated", "Sign in first.");
      // Issues are found by prefix, so no team's key may be the beginning of another's.
      if (!/^\{[\w-]{1,64}\}$/.test(ctx.key)) ctx.fail("invalid_argument", "The key must be {id}.");
      if (ctx.state.owner.value !== "") ctx.fail("already_exists", "This team exists already.");
      ctx.state.name.set(name);
      ctx.state.owner.set(me);
      ctx.state.members.add(me);
    }),

    addMember: handler(z.object({ username }), async (ctx, { username }) => {
      const me = checkMember(ctx);
      const { owner, members } = ctx.state;
      if (me !== owner.value) ctx.fail("permission_denied", "Only the owner can add members.");
      if (members.size >= membersMax) refuse(ctx, "username", "This team is full.");
      const { name } = await ctx.get(user, username).profile();
      if (name === "") refuse(ctx, "username", "Nobody has this username.");
      members.add(username);
    }),

    removeMember: handler(z.object({ username }), (ctx, { username }) => {
      const me = checkMember(ctx);
      const { owner, members } = ctx.state;
      if (username === owner.value) ctx.fail("failed_precondition", "The owner has to stay.");
      const isAllowed = me === owner.value || me === username;
      if (!isAllowed) ctx.fail("permission_denied", "Only the owner can remove others.");
      members.delete(username);
    }),

    addIssue: handler(z.object({ title: text(200) }), (ctx, { title }) => {
      const me = checkMember(ctx);
      ctx.state.issueCount.add(1);
      const number = ctx.state.issueCount.value;
      ctx.transact(issue, issueKey(ctx, number)).state.head.update({ number, title, author: me });
    }),

    setStatus: handler(z.object({ number, status }), (ctx, { number, status }) => {
      checkMember(ctx);
      ctx.transact(issue, issueKey(ctx, number)).state.head.update({ status });
    }),

    addComment: handler(z.object({ number, text: text(2_000) }), (ctx, { number, text }) => {
      const author = checkMember(ctx);
      const { comments } = ctx.transact(issue, issueKey(ctx, number)).state;
      const [last] = comments.range({ descending: true, limit: 1 });
      comments.set((last?.[0] ?? 0) + 1, { author, text, at: ctx.now() });
    }),
  },
  queries: {
    async about(ctx) {
      checkMember(ctx);
      const { name, owner, members } = ctx.state;
      const profiles = await ctx.queryMany(user, [...members.values()].sort(), "profile");
      return { name: name.value, owner: owner.value, members: profiles };
    },

    /** While watched, this runs again when the members, the matches or their authors change. */
    issues: handler(filter, async (ctx, { status, search, cursor }) => {
      checkMember(ctx);
      const where = { title: { words: search }, ...(status && { status }) };
      const page = await ctx
        .find(issue, where, { prefix: ctx.key, order: "number", descending: true, limit: 20 })
        .page({ query: "summary", cursor });
      const items = page.items.map(({ key, result }) => ({ key, ...result }));
      return { ...page, items: await withAuthors(ctx, items) };
    }),

    issue: handler(z.object({ number }), (ctx, { number }) => {
      checkMember(ctx);
      return ctx.get(issue, issueKey(ctx, number)).summary();
    }),

    comments: handler(z.object({ number, cursor }), async (ctx, { number, cursor }) => {
      checkMember(ctx);
      const page = await ctx.get(issue, issueKey(ctx, number)).comments(cursor);
      const items = page.items.map(({ key, value }) => ({ key: String(key), ...value }));
      return { ...page, items: await withAuthors(ctx, items) };
    }),
  },
});

/** Returns the caller's username, or refuses the call. A refusal also ends a watch. */
function checkMember(ctx: Context): string {
  const me = ctx.caller.principal;
  if (me !== undefined && ctx.state.members.has(me)) return me;
  return ctx.fail("permission_denied", "You are not a member of this team.");
}

function issueKey(ctx: Context, number: number): string {
  if (number > ctx.state.issueCount.value) ctx.fail("not_found", "There is no such issue.");
  return `${ctx.key}${number}`;
}

/** Replaces each author's username with their profile. */
async function withAuthors<Item extends { author: string }>(ctx: Context, items: Item[]) {
  const authors = [...new Set(items.map((item) => item.author))];
  const profiles = await ctx.queryMany(user, authors, "profile");
  return items.map(({ author, ...item }) => ({
    ...item,
    author: profiles[authors.indexOf(author)]!,
  }));
}
