/** The site's state: a key for each user, article and favorite. */
import { crdt, defineFunction, type HandlerContext, type QueryContext } from "latticework";
import type { Account, Article, Comment, Edit, Favorites, Head, Stamp, Viewer } from "./model.ts";

const blank: Account = { id: "", username: "", email: "", passwordHash: "", bio: "", image: "" };

export const user = defineFunction({
  state: { account: crdt.record(blank), follows: crdt.set<string>() },
  handlers: {
    async save(ctx, change: Partial<Account>) {
      if (change.username) await ctx.claim("username", change.username);
      if (change.email) await ctx.claim("email", change.email);
      ctx.state.account.update({ ...change, id: ctx.key });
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

const unstamped: Stamp = { author: "", createdAt: "", updatedAt: "" };
const noHead: Head = { ...unstamped, slug: "", title: "", description: "", tagList: [] };
const state = {
  head: crdt.record(noHead),
  body: crdt.register(""),
  fans: crdt.table<true, string>(),
  comments: crdt.table<Comment, number>(),
  lastCommentId: crdt.counter(),
};
type Vote = { me: string; on: boolean };
type Reading = QueryContext<typeof state>;

/** Articles and favorites are listed by the same values. */
const index = {
  createdAt: ({ head }: { head: { value: Head } }) => head.value.createdAt,
  author: ({ head }: { head: { value: Head } }) => head.value.author,
  tag: ({ head }: { head: { value: Head } }) => head.value.tagList,
};

/** So many favorites fit into one transaction, and so many long comments into one result. */
export const limit = 50;

const published = <C extends Reading>(ctx: C): C["state"] =>
  ctx.state.head.get("slug") ? ctx.state : ctx.fail("not_found", "not found", { name: "article" });
const read = (ctx: Reading, me: Viewer) => ({ body: ctx.state.body.value, ...preview(ctx, me) });

function preview(ctx: Reading, me: Viewer) {
  const { head, fans } = published(ctx);
  return { favorited: me !== null && fans.has(me), favoritesCount: fans.size, ...head.value };
}

function owned<T extends Stamp>(ctx: Reading, name: string, it: T | undefined, me: string): T {
  if (!it?.author) ctx.fail("not_found", "not found", { name });
  return it.author === me
    ? it
    : ctx.fail("permission_denied", "only the author may do that", { name });
}

/** The key of an article is `{slug}`. The braces let it share transactions with its favorites. */
export const article = defineFunction({
  state,
  index,
  handlers: {
    publish(ctx, { body, ...head }: Article) {
      if (ctx.state.head.get("slug")) ctx.fail("already_exists", "taken", { name: "slug" });
      ctx.state.head.update(head);
      ctx.state.body.set(body);
      return read(ctx, head.author);
    },
    edit(ctx, { me, body, ...change }: Edit & { me: string }) {
      owned(ctx, "article", ctx.state.head.value, me);
      ctx.state.head.update(change);
      if (body !== undefined) ctx.state.body.set(body);
    },
    /** Copies the tags to the favorites of some fans after `gt`. Returns the last fan if more may follow. */
    retag(ctx, gt: string) {
      const fans = ctx.state.fans.range({ gt, limit });
      for (const [fan] of fans) setFavorite(ctx, { me: fan, on: true });
      return fans[limit - 1]?.[0] ?? null;
    },
    /** Deletes some favorites, and with the last of them the article. Returns how many remain. */
    remove(ctx, me: string) {
      owned(ctx, "article", ctx.state.head.value, me);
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
      ctx.state.comments.delete(owned(ctx, "comment", published(ctx).comments.get(id), me).id),
  },
  queries: {
    // A list leaves out an article that has just been deleted.
    preview: (ctx, me: Viewer) => (ctx.state.head.get("slug") ? preview(ctx, me) : null),
    read,
    comments: (ctx, gt: number) => published(ctx).comments.range({ gt, limit }),
  },
});

/** The key of a favorite is `{slug}/user`. It exists so that searches can find it. */
export const favorite = defineFunction({
  state: { head: crdt.register({ fan: "", ...noHead }) },
  index: { ...index, fan: ({ head }) => head.value.fan },
  queries: { preview: (ctx, me: Viewer) => ctx.get(article, ctx.key.split("/")[0]!).preview(me) },
});

function setFavorite(ctx: HandlerContext<typeof state>, { me, on }: Vote): Article & Favorites {
  const entry = ctx.transact(favorite, `${ctx.key}/${me}`);
  if (on) entry.state.head.set({ fan: me, ...published(ctx).head.value });
  else entry.delete();
  if (on) ctx.state.fans.set(me, true);
  else ctx.state.fans.delete(me);
  return read(ctx, me);
}
