import type { Account, Article, Comment } from "../../../examples/realworld/model.ts";
import { each, makeSite } from "./data.ts";

type Write<T> = (input: T) => Promise<unknown>;

/** The example's keys, as a node or a client reaches them. */
interface Handles {
  readonly user: (id: string) => { save: Write<Account>; follow: Write<string> };
  readonly article: (key: string) => {
    publish: Write<Article>;
    setFavorite: Write<{ me: string; on: boolean }>;
    comment: Write<Omit<Comment, "id">>;
  };
}

/** Writes the made-up site, or a share of it. */
export async function fillSite(handles: Handles, share = 1): Promise<void> {
  const article = (slug: string) => handles.article(`{${slug}}`);
  const { users, articles, follows, favorites, comments } = makeSite(share);
  // Writes to one article are cheaper together. The sort keeps its comments in order.
  for (const list of [favorites, comments]) list.sort((a, b) => a.slug.localeCompare(b.slug));
  await each(users, (user) => handles.user(user.id).save(user));
  await each(articles, (it) => article(it.slug).publish(it));
  await each(follows, ({ fan, author }) => handles.user(fan).follow(author));
  await each(favorites, ({ fan, slug }) => article(slug).setFavorite({ me: fan, on: true }));
  await each(comments, ({ slug, ...comment }) => article(slug).comment(comment));
}
