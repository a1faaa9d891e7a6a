// newest.ts
import type { Client } from "latticework/client";
import type { functions } from "./functions.ts";

// SELECT title, name FROM posts JOIN users ON users.id = author
// WHERE $1 = ANY (tags) ORDER BY at DESC LIMIT 20
export async function newest(client: Client<typeof functions>, tag: string) {
  const posts = client.find("post", { tag }, { order: "at", descending: true, limit: 20 });
  const { items } = await posts.page({ query: "read" });
  const authors = items.map(({ result }) => result.author);
  const names = await client.queryMany("user", authors, "name");
  return items.map(({ result }, i) => ({ title: result.title, name: names[i] }));
}
