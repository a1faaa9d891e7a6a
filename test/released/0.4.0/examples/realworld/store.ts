/** Turns the site's operations into calls and searches. */
import { randomBytes } from "node:crypto";
import type { Node } from "latticework/node";
import { limit, type functions } from "./functions.ts";
import type { Paging, Store, Viewer } from "./model.ts";

export function createStore(node: Node<typeof functions>): Store {
  const user = (id: string) => node.get("user", id);
  const article = (slug: string) => node.get("article", `{${slug}}`);
  const idOf = (username: string) => node.holderOf("user", "username", username);

  /** Joins items with their authors' profiles. */
  async function shown<T extends { author: string }>(me: Viewer, items: T[]) {
    if (items.length === 0) return [];
    const ids = items.map(({ author }) => author);
    const follows = me ? await user(me).follows(ids) : [];
    return (await node.queryMany("user", ids, "account")).map(({ username, bio, image }, i) => {
      return { ...items[i]!, author: { username, bio, image, following: follows[i] ?? false } };
    });
  }
  const one = async <T extends { author: string }>(me: Viewer, item: T) =>
    (await shown(me, [item]))[0];

  async function page(me: Viewer, where: object, paging: Paging) {
    const newest = { order: "createdAt", descending: true, ...paging } as const;
    const matches = node.find("fan" in where ? "favorite" : "article", where, newest);
    const { items, count = 0 } = await matches.page({ query: "preview", input: me, count: true });
    const previews = items.flatMap(({ result }) => result ?? []);
    return { articles: await shown(me, previews), articlesCount: count };
  }

  return {
    register: (registration) => user(randomBytes(12).toString("base64url")).save(registration),
    updateAccount: (me, change) => user(me).save(change),
    account: (me) => user(me).account(),
    async accountByEmail(email) {
      const id = await node.holderOf("user", "email", email);
      return id ? user(id).account() : null;
    },
    async profile(me, username) {
      const author = await idOf(username);
      return author ? (await one(me, { author }))?.author : null;
    },
    async follow(me, username, on) {
      const id = await idOf(username);
      if (id) await (on ? user(me).follow(id) : user(me).unfollow(id));
    },
    async list(me, { author, favorited, ...tag }, paging) {
      const byAuthor = author && { author: (await idOf(author)) ?? "" };
      const byFan = favorited && { fan: (await idOf(favorited)) ?? "" };
      return page(me, { ...tag, ...byAuthor, ...byFan }, paging);
    },
    feed: async (me, paging) => page(me, { author: { in: await user(me).followed() } }, paging),
    article: async (me, slug) => one(me, await article(slug).read(me)),
    publish: async (it) => one(it.author, await article(it.slug).publish(it)),
    edit: (me, slug, edit) => article(slug).edit({ me, ...edit }),
    async remove(me, slug) {
      while ((await article(slug).remove(me)) > 0);
    },
    favorite: async (me, slug, on) => one(me, await article(slug).setFavorite({ me, on })),
    async comments(me, slug) {
      const rows = await article(slug).comments(0);
      for (let asked = limit; rows.length === asked; asked += limit)
        rows.push(...(await article(slug).comments(rows.at(-1)![0])));
      return shown(me, [...new Map(rows).values()]);
    },
    comment: async (slug, it) => one(it.author, await article(slug).comment(it)),
    removeComment: (me, slug, id) => article(slug).removeComment({ me, id }),
    async tags(limit) {
      const { groups } = await node.total("article", { by: "tag" });
      const popular = groups.toSorted((a, b) => b.count - a.count);
      return popular.flatMap(({ value }) => value ?? []).slice(0, limit);
    },
  };
}
