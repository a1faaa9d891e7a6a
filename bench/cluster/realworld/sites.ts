/** The HTTP layer of `examples/realworld` on each store, filled with the same data. */
import type { Pool } from "pg";
import { ownFolder } from "../../lib/own-folder.ts";
import { startNode } from "../../lib/start-node.ts";
import type { Subject } from "../../lib/subject.ts";
import { postgresTimeUs, startPostgres } from "../../peers/postgres-server.ts";
import { makeSite } from "./data.ts";
import { fillSite } from "./fill-site.ts";
import { originOf, serveApi, siteFunctions as functions } from "./serve-api.ts";
import { createSqlStore, schema } from "./sql-store.ts";
import { visitors } from "./visitors.ts";

export const onLatticework: Subject = {
  async serve() {
    const durable = { dataDir: ownFolder(), acks: "durable" } as const;
    const node = await startNode({ functions, ...durable, listen: { port: 0 }, logger: "error" });
    await fillSite({
      user: (id) => node.get("user", id),
      article: (key) => node.get("article", key),
    });
    return originOf(node);
  },
  connect: visitors,
};

/** How each list of `makeSite` is loaded in bulk, from JSON objects named `it`. */
const inserts = {
  users: `(username, email, hash) select it->>'username', it->>'email', it->>'passwordHash' from list`,
  articles: `(slug, author, created, updated, title, description, body, tags)
    select it->>'slug', (it->>'author')::int, (it->>'createdAt')::timestamptz,
      (it->>'updatedAt')::timestamptz, it->>'title', it->>'description', it->>'body',
      array(select jsonb_array_elements_text(it->'tagList')) from list`,
  follows: "select (it->>'fan')::int, (it->>'author')::int from list",
  favorites: "select id, (it->>'fan')::int from list join articles on slug = it->>'slug'",
  comments: `(article, author, created, body)
    select id, (it->>'author')::int, (it->>'createdAt')::timestamptz as at, it->>'body'
    from list join articles on slug = it->>'slug' order by at`,
};

let pool: Pool;

export const onPostgres: Subject = {
  async serve() {
    pool = await startPostgres();
    await pool.query(schema);
    for (const [table, rows] of Object.entries(makeSite())) {
      const sql = `with list as (select jsonb_array_elements($1) as it)
        insert into ${table} ${inserts[table as keyof typeof inserts]} on conflict do nothing`;
      await pool.query(sql, [JSON.stringify(rows)]);
    }
    await pool.query("insert into taggings select id, unnest(tags), created from articles");
    await pool.query("vacuum analyze");
    return serveApi(createSqlStore(pool));
  },
  connect: visitors,
  programTimeUs: () => postgresTimeUs(pool),
};
