/** The store of `examples/realworld` on PostgreSQL. Each operation is one prepared statement, except an edit of tags. */
import { LatticeError } from "latticework";
import { DatabaseError, type Pool } from "pg";
import type { Comment, List, Paging, Shown, Store } from "../../../examples/realworld/model.ts";

export const schema = `
  create table users (
    id serial primary key, username text not null unique, email text not null unique,
    hash text not null, bio text not null default '', image text not null default '');
  create table follows (
    fan int references users, author int references users, primary key (fan, author));
  create table articles (
    id serial primary key, slug text not null unique, author int not null references users,
    created timestamptz not null, updated timestamptz not null,
    title text not null, description text not null, tags text[] not null, body text not null);
  create index on articles (created) include (id);
  create index on articles (author, created) include (id);
  create table taggings (
    id int references articles on delete cascade, tag text, created timestamptz not null,
    primary key (id, tag));
  create index on taggings (tag, created) include (id);
  create table favorites (
    article int references articles on delete cascade, fan int references users,
    primary key (article, fan));
  create index on favorites (fan, article);
  create table comments (
    article int references articles on delete cascade, id serial, primary key (article, id),
    author int not null references users, created timestamptz not null, body text not null);`;

// In every statement that has them, $1 is the caller and $2 the slug.
const account = `id::text, username, email, hash as "passwordHash", bio, image`;
const profiles = `select username, nullif(bio, '') as bio, nullif(image, '') as image,
  exists (select from follows where fan = $1 and author = users.id) as following from users`;
const iso = (time: string) => `to_char(${time} at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MSZ')`;
const stamp = (updated: string) => `${iso("created")} "createdAt", ${iso(updated)} "updatedAt",
  (select to_json(profile) from (${profiles} where id = it.author) profile) as author`;
const head = `slug, title, description, tags as "tagList", ${stamp("updated")}`;
const fanCount = "(select count(*)::int from favorites where article = it.id)";
const preview = `${head}, ${fanCount} as "favoritesCount",
  exists (select from favorites where article = it.id and fan = $1) as favorited`;
const comment = `id, body, ${stamp("created")}`;
const articleId = "(select id from articles where slug = $2)";
const userId = (n: number) => `(select id from users where username = $${n})`;
const conditions: Record<string, (n: number) => string> = {
  tag: (n) => `tag = $${n}`,
  author: (n) => `author = ${userId(n)}`,
  favorited: (n) => `id in (select article from favorites where fan = ${userId(n)})`,
};
const uniqueViolation = "23505";

export function createSqlStore(pool: Pool): Store {
  const names = new Map<string, string>();
  async function row<T>(text: string, ...values: unknown[]): Promise<T | undefined> {
    if (!names.has(text)) names.set(text, `statement${names.size}`);
    try {
      return (await pool.query({ name: names.get(text)!, text, values })).rows[0] as T;
    } catch (error) {
      const isTaken = error instanceof DatabaseError && error.code === uniqueViolation;
      if (!isTaken) throw error;
      throw new LatticeError("already_exists", "taken", {
        data: { name: error.constraint?.split("_")[1] },
      });
    }
  }

  async function changeOwn(change: string, table: string, where: string, values: unknown[]) {
    const sql = `with changed as (${change} where ${where} and author = $1)
      select author = $1 as own from ${table} where ${where}`;
    const found = await row<{ own: boolean }>(sql, ...values);
    const data = { name: table.slice(0, -1) };
    if (!found) throw new LatticeError("not_found", "not found", { data });
    if (!found.own) throw new LatticeError("permission_denied", "not the author", { data });
  }

  function page(me: string | null, from: string, { limit, offset }: Paging, values: string[] = []) {
    const ids = `array(select id from ${from} order by created desc limit $2 offset $3)`;
    const sql = `select (select count(*)::int from ${from}) as "articlesCount",
      coalesce(json_agg(page), '[]') as articles
      from (select ${preview} from articles it where id = any (${ids}) order by created desc) page`;
    return row<List>(sql, me, limit, offset, ...values);
  }

  return {
    register({ username, email, passwordHash }) {
      const sql = "insert into users (username, email, hash) values ($1, $2, $3)";
      return row(`${sql} returning ${account}`, username, email, passwordHash);
    },
    updateAccount(me, { username, email, passwordHash, bio, image }) {
      const sql = `update users set username = coalesce($2, username), email = coalesce($3, email),
        hash = coalesce($4, hash), bio = coalesce($5, bio), image = coalesce($6, image)
        where id = $1 returning ${account}`;
      return row(sql, me, username, email, passwordHash, bio, image);
    },
    account: (me) => row(`select ${account} from users where id = $1`, me),
    accountByEmail: (email) => row(`select ${account} from users where email = $1`, email),
    profile: (me, username) => row(`${profiles} where username = $2`, me, username),
    follow(me, username, on) {
      const sql = on
        ? "insert into follows select $1, id from users where username = $2 on conflict do nothing"
        : `delete from follows where fan = $1 and author = ${userId(2)}`;
      return row(sql, me, username);
    },
    list(me, filter, paging) {
      const where = Object.keys(filter).map((name, index) => conditions[name]!(index + 4));
      const tagged = filter.author ? "taggings natural join articles" : "taggings";
      const from = `${filter.tag ? tagged : "articles"} where ${where.join(" and ") || "true"}`;
      return page(me, from, paging, Object.values(filter));
    },
    feed: (me, paging) => page(me, "follows join articles using (author) where fan = $1", paging),
    article: (me, slug) =>
      row(`select ${preview}, body from articles it where slug = $2`, me, slug),
    publish({ author, slug, createdAt, title, description, tagList, body }) {
      const sql = `with it as (
          insert into articles (author, slug, created, updated, title, description, tags, body)
          values ($1, $2, $3, $3, $4, $5, $6, $7) returning *),
        tagged as (insert into taggings select id, unnest(tags), created from it)
        select ${preview}, body from it`;
      return row(sql, author, slug, createdAt, title, description, tagList, body);
    },
    async edit(me, slug, { updatedAt, title, description, body, tagList }) {
      const sql = `update articles set updated = $3, title = coalesce($4, title),
        description = coalesce($5, description), body = coalesce($6, body), tags = coalesce($7, tags)`;
      const values = [me, slug, updatedAt, title, description, body, tagList];
      await changeOwn(sql, "articles", "slug = $2", values);
      const retag = `with it as (select * from articles where slug = $1),
        old as (delete from taggings using it where taggings.id = it.id and tag <> all (tags))
        insert into taggings select id, unnest(tags), created from it on conflict do nothing`;
      if (tagList) await row(retag, slug);
    },
    remove: (me, slug) => changeOwn("delete from articles", "articles", "slug = $2", [me, slug]),
    favorite(me, slug, on) {
      const change = on
        ? "insert into favorites select id, $1 from it on conflict do nothing returning 1"
        : "delete from favorites using it where article = id and fan = $1 returning -1";
      // A statement does not see its own change, so the count is corrected.
      const sql = `with it as (select * from articles where slug = $2), change (n) as (${change})
        select ${head}, body, ${on} as favorited,
          ${fanCount} + coalesce((select n from change), 0) as "favoritesCount" from it`;
      return row(sql, me, slug);
    },
    async comments(me, slug) {
      const sql = `select (select coalesce(json_agg(page), '[]') from (
          select ${comment} from comments it where article = articles.id order by id) page) as list
        from articles where slug = $2`;
      return (await row<{ list: Shown<Comment>[] }>(sql, me, slug))?.list;
    },
    comment(slug, { author, createdAt, body }) {
      const sql = `with it as (insert into comments (article, author, created, body)
        select id, $1, $3, $4 from articles where slug = $2 returning *) select ${comment} from it`;
      return row(sql, author, slug, createdAt, body);
    },
    removeComment(me, slug, id) {
      const where = `article = ${articleId} and id = $3`;
      return changeOwn("delete from comments", "comments", where, [me, slug, id]);
    },
    async tags(limit) {
      const sql = "select tag from taggings group by tag order by count(*) desc, tag limit $1";
      return (await row<{ tags: string[] }>(`select array(${sql}) as tags`, limit))!.tags;
    },
  };
}
