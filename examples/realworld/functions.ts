/** The site's state: a key for each user, article and favorite. */
import { crdt, defineFunction, type HandlerContext, type QueryContext } from "latticework";
import type { Account, Article, Comment, Edit, Favorites, Head, Stamp, Viewer } from "./model.ts";

const blank: Account = { id: "", username: "", email: "", passwordHash: "", bio: "", image: "" };

const user = defineFunction({
  whenSplit: "refuse", // or a new bio on one side of a split would bring back the old password
  state: { account: crdt.register(blank), follows: crdt.set<string>() },
  handlers: {
    async save(ctx, change: Partial<Account>) {
      if (change.username) await ctx.claim("username", change.username);
      if (change.email) await ctx.claim("email", change.email);
      ctx.state.account.set({ ...ctx.state.account.value, ...change, id: ctx.key });
      return ctx.state.account.value;
    },
    follow: ({ state }, id: string) => state.follows.add(id),
    unfollow: ({ state }, id: string) => state.follows.delete(id),
  },
  queries: {
    account: ({ state }) => state.account.value,
    followed: ({ state }) => [...state.follows.values()],
    follows: ({ state }, ids: string[]) => ids.map((id) => state.follows.has(id)),
  },
});

const state = {
  head: crdt.register<Head | null>(null),
  body: crdt.register(""),
  fans: crdt.table<true, string>(),
  comments: crdt.table<Comment, number>(),
  lastCommentId: crdt.counter(),
};
type Vote = { me: string; on: boolean };
type Reading = QueryContext<typeof state>;

/** Articles and favorites are listed by the same values, which no edit changes. */
const index = {
  createdAt: ({ head }: Pick<Reading["state"], "head">) => head.value?.createdAt,
  author: ({ head }: Pick<Reading["state"], "head">) => head.value?.author,
  tag: ({ head }: Pick<Reading["state"], "head">) => head.value?.tagList,
};

/** So many favorites fit into one transaction, and so many long comments into one result. */
export const limit = 50;

const published = <C extends Reading>(ctx: C): C["state"] =>
  ctx.state.head.value ? ctx.state : ctx.fail("not_found", "no such article");
const read = (ctx: Reading, me: Viewer) => ({ body: ctx.state.body.value, ...preview(ctx, me) });

function preview({ state: { head, fans }, fail }: Reading, me: Viewer) {
  const found = head.value ?? fail("not_found", "no such article");
  return { favorited: me !== null && fans.has(me), favoritesCount: fans.size, ...found };
}

function owned<T extends Stamp>(ctx: Reading, it: T | null | undefined, me: string): T {
  if (!it) return ctx.fail("not_found", "not found");
  return it.author === me ? it : ctx.fail("permission_denied", "only the author may do that");
}

/** The key of an article is `{slug}`. The braces let it share transactions with its favorites. */
const article = defineFunction({
  whenSplit: "refuse",
  state,
  index,
  handlers: {
    publish(ctx, { body, ...head }: Article) {
      if (ctx.state.head.value) ctx.fail("already_exists", "the slug is taken");
      ctx.state.head.set(head);
      ctx.state.body.set(body);
      return read(ctx, head.author);
    },
    edit(ctx, { me, body, ...change }: Edit & { me: string }) {
      ctx.state.head.set({ ...owned(ctx, ctx.state.head.value, me), ...change });
      if (body !== undefined) ctx.state.body.set(body);
    },
    /** Deletes some favorites, and with the last of them the article. Returns how many remain. */
    remove(ctx, me: string) {
      owned(ctx, ctx.state.head.value, me);
      for (const [fan] of ctx.state.fans.range({ limit })) setFavorite(ctx, { me: fan, on: false });
      if (ctx.state.fans.size === 0) ctx.delete();
      return ctx.state.fans.size;
    },
    setFavorite,
    comment(ctx, fields: Omit<Comment, "id">) {
      published(ctx).lastCommentId.add(1);
      const comment = { id: ctx.state.lastCommentId.value, ...fields };
      ctx.state.comments.set(comment.id, comment);
      return comment;
    },
    removeComment: (ctx, { me, id }: { me: string; id: number }) =>
      ctx.state.comments.delete(owned(ctx, ctx.state.comments.get(id), me).id),
  },
  queries: {
    // A list leaves out an article that has just been deleted.
    preview: (ctx, me: Viewer) => ctx.state.head.value && preview(ctx, me),
    read,
    comments: (ctx, gt: number) => published(ctx).comments.range({ gt, limit }),
  },
});

/** The key of a favorite is `{slug}/user`. It exists so that searches can find it. */
const favorite = defineFunction({
  whenSplit: "refuse",
  state: { head: crdt.register<(Head & { fan: string }) | null>(null) },
  index: { ...index, fan: ({ head }) => head.value?.fan },
  handlers: {},
  queries: { preview: (ctx, me: Viewer) => ctx.get(article, ctx.key.split("/")[0]!).preview(me) },
});

function setFavorite(ctx: HandlerContext<typeof state>, { me, on }: Vote): Article & Favorites {
  const entry = ctx.transact(favorite, `${ctx.key}/${me}`);
  if (on) entry.state.head.set({ fan: me, ...published(ctx).head.value! });
  else entry.delete();
  if (on) ctx.state.fans.set(me, true);
  else ctx.state.fans.delete(me);
  return read(ctx, me);
}

export const functions = { user, article, favorite };
