/** The site's data, and what the HTTP layer needs from a store. `me` is the id of the caller. */

export type Registration = { username: string; email: string; passwordHash: string };
export type Account = Registration & { id: string; bio: string; image: string };
export type Profile = {
  username: string;
  bio: string | null;
  image: string | null;
  following: boolean;
};

/** Who wrote something, as a user's id, and when, in ISO 8601. */
export type Stamp = { author: string; createdAt: string; updatedAt: string };
/** An article without its body, which lists leave out. */
export type Head = Stamp & { slug: string; title: string; description: string; tagList: string[] };
export type Article = Head & { body: string };
export type Edit = Partial<Pick<Article, "title" | "description" | "body" | "tagList">> & {
  updatedAt: string;
};
export type Favorites = { favorited: boolean; favoritesCount: number };
export type Comment = Stamp & { id: number; body: string };

/** Readers see the author's profile in place of the id. */
export type Shown<T> = Omit<T, "author"> & { author: Profile };
export type List = { articles: Shown<Head & Favorites>[]; articlesCount: number };
export type Filter = { tag?: string; author?: string; favorited?: string };
export type Paging = { limit: number; offset: number };
/** The id of a user, or `null` for a visitor who has not logged in. */
export type Viewer = string | null;

/** The result is `null` or `undefined` if there is no such thing. */
type Found<T> = Promise<T | null | undefined>;

/**
 * A store refuses with a `LatticeError`: `not_found`, `already_exists` or `permission_denied`. Its
 * `data.name` says what is missing, taken or forbidden, such as "article" or "email".
 */
export interface Store {
  register(registration: Registration): Found<Account>;
  updateAccount(me: string, change: Partial<Account>): Found<Account>;
  account(me: string): Found<Account>;
  accountByEmail(email: string): Found<Account>;
  profile(me: Viewer, username: string): Found<Profile>;
  follow(me: string, username: string, on: boolean): Promise<unknown>;
  list(me: Viewer, filter: Filter, paging: Paging): Found<List>;
  feed(me: string, paging: Paging): Found<List>;
  article(me: Viewer, slug: string): Found<Shown<Article & Favorites>>;
  publish(article: Article): Found<Shown<Article & Favorites>>;
  edit(me: string, slug: string, edit: Edit): Promise<unknown>;
  remove(me: string, slug: string): Promise<unknown>;
  favorite(me: string, slug: string, on: boolean): Found<Shown<Article & Favorites>>;
  comments(me: Viewer, slug: string): Found<Shown<Comment>[]>;
  comment(slug: string, comment: Omit<Comment, "id">): Found<Shown<Comment>>;
  removeComment(me: string, slug: string, id: number): Promise<unknown>;
  /** Returns the tags with the most articles. */
  tags(limit: number): Promise<string[]>;
}
