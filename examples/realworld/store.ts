/** Turns the site's operations into calls and searches. */
import { randomBytes } from "node:crypto";
import type { NodeClient } from "latticework";
import { article, favorite, limit, user } from "./functions.ts";
import type { Paging, Store, Viewer } from "./model.ts";

export function createStore(ctx: NodeClient): Store {
  const userAt = (id: string) => ctx.get(user, id);
  const articleAt = (slug: string) => ctx.get(article, `{${slug}}`);
  const idOf = (username: string) => ctx.holderOf(user, "username", username);

  /** Joins items with their authors' profiles. */
  async function shown<T extends { author: string }>(me: Viewer, items: T[]) {
    if (items.length === 0) return [];
    const ids = items.map(({ author }) => author);
    const follows = me ? await userAt(me).follows(ids) : [];
    return (await ctx.queryMany(user, ids, "account")).map(({ username, bio, image }, i) => {
      const author = { username, bio: bio || null, image: image || null, following: !!follows[i] };
      return { ...items[i]!, author };
    });
  }
  const one = async <T extends { author: string }>(me: Viewer, item: T) =>
    (await shown(me, [item]))[0];

  async function page(me: Viewer, where: object, paging: Paging) {
    const newest = { order: "createdAt", descending: true, ...paging } as const;
    const matches = ctx.find("fan" in where ? favorite : article, where, newest);
    const { items, count = 0 } = await matches.page({ query: "preview", input: me, count: true });
    const previews = items.flatMap(({ result }) => result ?? []);
    return { articles: await shown(me, previews), articlesCount: count };
  }

  return {
    register: (registration) => userAt(randomBytes(12).toString("base64url")).save(registration),
    updateAccount: (me, change) => userAt(me).save(change),
    account: (me) => userAt(me).account(),
    async accountByEmail(email) {
      const id = await ctx.holderOf(user, "email", email);
      return id ? userAt(id).account() : null;
    },
    async profile(me, username) {
      const author = await idOf(username);
      return author ? (await one(me, { author }))?.author : null;
    },
    async follow(me, username, on) {
      const id = await idOf(username);
      if (id) await (on ? userAt(me).follow(id) : userAt(me).unfollow(id));
    },
    async list(me, { author, favorited, ...tag }, paging) {
      const byAuthor = author && { author: (await idOf(author)) ?? "" };
      const byFan = favorited && { fan: (await idOf(favorited)) ?? "" };
      return page(me, { ...tag, ...byAuthor, ...byFan }, paging);
    },
    feed: async (me, paging) => page(me, { author: { in: await userAt(me).followed() } }, paging),
    article: async (me, slug) => one(me, await articleAt(slug).read(me)),
    publish: async (it) => one(it.author, await articleAt(it.slug).publish(it)),
    async edit(me, slug, edit) {
      await articleAt(slug).edit({ me, ...edit });
      for (let fan = edit.tagList ? "" : null; fan !== null;)
        fan = await articleAt(slug).retag(fan);
    },
    async remove(me, slug) {
      while ((await articleAt(slug).remove(me)) > 0);
    },
    favorite: async (me, slug, on) => one(me, await articleAt(slug).setFavorite({ me, on })),
    async comments(me, slug) {
      const rows = await articleAt(slug).comments(0);
      for (let asked = limit; rows.length === asked; asked += limit)
        rows.push(...(await articleAt(slug).comments(rows.at(-1)![0])));
      return shown(me, [...new Map(rows).values()]);
    },
    comment: async (slug, it) => one(it.author, await articleAt(slug).comment(it)),
    removeComment: (me, slug, id) => articleAt(slug).removeComment({ me, id }),
    async tags(limit) {
      const { groups } = await ctx.total(article, { by: "tag" });
      const popular = groups.toSorted((a, b) => b.count - a.count);
      return popular.flatMap(({ value }) => value ?? []).slice(0, limit);
    },
  };
}
