/** The example on three nodes, which take the requests in turn, as behind a load balancer. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { jwtVerify, SignJWT, UnsecuredJWT } from "jose";
import { startNode, type Node } from "latticework/node";
import { createApi } from "../../examples/realworld/api.ts";
import { issueToken } from "../../examples/realworld/credentials.ts";
import { functions, limit } from "../../examples/realworld/functions.ts";
import type { Article, List } from "../../examples/realworld/model.ts";
import { createStore } from "../../examples/realworld/store.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";

type Answer = List & { user: { token: string }; article: Article; comments: unknown[] };

const secret = "a secret of this test";
const nodes: Node<typeof functions>[] = [];
after(() => Promise.all(nodes.map((each) => each.leave())));
for (const nodeId of ["a", "b", "c"]) {
  const join = nodes.map(({ address }) => address);
  const options = { nodeId, join, listen: { port: 0 }, partitions: 16 };
  nodes.push(await startNode({ functions, ...options, logger: "silent" }));
}
await until("every node leads and has its copies", patienceMs, () =>
  nodes.every((each) => each.status().primaries.length > 0 && each.status().copies === 16),
);
const node = nodes[0]!;
const store = createStore(node);
const apis = nodes.map((each) => createApi(createStore(each), secret));
let requestCount = 0;

const withToken = (token: string) => async (method: string, path: string, input?: object) => {
  const headers = { authorization: `Token ${token}` };
  const response = await apis[requestCount++ % apis.length]!.request(`/api${path}`, {
    method,
    headers,
    body: JSON.stringify(input),
  });
  return { status: response.status, ...(JSON.parse((await response.text()) || "{}") as Answer) };
};
const visitor = withToken("");

async function member(username: string) {
  const account = await store.register({ username, email: `${username}@a.org`, passwordHash: "" });
  return withToken(issueToken(secret, account!.id));
}

async function publish(author: typeof visitor, title: string, tagList: string[] = []) {
  const article = { title, description: "about", body: "text", tagList };
  return `/articles/${(await author("POST", "/articles", { article })).article.slug}`;
}

test("only the right password gives a token, and only a signed, unexpired token counts", async () => {
  const user = { username: "ann", email: "Ann@example.org", password: "a long password" };
  assert.equal((await visitor("POST", "/users", { user })).status, 201);
  const wrong = { user: { ...user, password: "another" } };
  assert.equal((await visitor("POST", "/users/login", wrong)).status, 401);
  const { token } = (await visitor("POST", "/users/login", { user })).user;
  const shown = { username: "ann", email: "ann@example.org", bio: "", image: "", token };
  assert.deepEqual((await withToken(token)("GET", "/user")).user, shown);

  const key = Buffer.from(secret);
  const { payload, protectedHeader } = await jwtVerify(token, key);
  const expired = new SignJWT({ ...payload, exp: 1 }).setProtectedHeader(protectedHeader);
  const unsigned = new UnsecuredJWT(payload).encode();
  for (const bad of ["", unsigned, issueToken("other", payload.sub!), await expired.sign(key)])
    assert.equal((await withToken(bad)("GET", "/user")).status, 401);
});

test("a name is taken until its user chooses another", async () => {
  const [bob, cy] = [await member("bob"), await member("cy")];
  assert.equal((await cy("PUT", "/user", { user: { username: "bob" } })).status, 422);
  await bob("PUT", "/user", { user: { username: "robert" } });
  assert.equal((await cy("PUT", "/user", { user: { username: "bob" } })).status, 200);
  assert.equal((await visitor("GET", "/profiles/cy")).status, 404);
});

test("lists follow tags, authors, favorites and edits, which only authors may make", async () => {
  const [di, ed] = [await member("di"), await member("ed")];
  const titles = async (query: string) =>
    (await ed("GET", `/articles${query}`)).articles.map(({ title }) => title).sort();
  const tea = await publish(di, "tee", ["hot", "drink"]);
  await publish(ed, "soup", ["hot"]);
  assert.deepEqual(await titles("/feed"), []);
  await ed("POST", "/profiles/di/follow");
  await ed("POST", `${tea}/favorite`);
  await di("PUT", tea, { article: { title: "tea" } });
  await di("POST", `${tea}/comments`, { comment: { body: "mine" } });
  assert.equal((await ed("PUT", tea, { article: { title: "coffee" } })).status, 403);
  for (const path of [tea, `${tea}/comments/1`])
    assert.equal((await ed("DELETE", path)).status, 403);
  assert.deepEqual(await titles("?tag=hot"), ["soup", "tea"]);
  for (const query of ["/feed", "?tag=drink", "?author=di", "?favorited=ed&tag=hot"])
    assert.deepEqual(await titles(query), ["tea"]);
  assert.deepEqual(await titles("?author=nobody"), []);
});

test("an article outgrows one transaction and one result, and is deleted whole", async () => {
  const flo = await member("flo");
  const path = await publish(flo, "popular");
  const count = 2 * limit + 1;
  for (let n = 0; n < count; n++) {
    const fan = await member(`fan${n}`);
    await fan("POST", `${path}/favorite`);
    await fan("POST", `${path}/comments`, { comment: { body: "茶".repeat(5_000) } });
  }
  assert.equal((await visitor("GET", `${path}/comments`)).comments.length, count);
  const before = await node.total("favorite");
  assert.equal((await flo("DELETE", path)).status, 204);
  assert.equal((await flo("POST", `${path}/favorite`)).status, 404);
  assert.equal((await node.total("favorite")).count, before.count - count);
});

test("every node shows each edit in its lists at once", async () => {
  const gil = await member("gil");
  const paths: string[] = [];
  for (let n = 0; n < 20; n++) paths.push(await publish(gil, "draft", ["edited"]));
  const titles = new Map(paths.map((path) => [path, "draft"]));
  for (const [at, path] of paths.entries()) {
    const title = `edit ${at}`;
    await gil("PUT", path, { article: { title } });
    titles.set(path, title);
    for (const _ of nodes) {
      const { articles } = await gil("GET", "/articles?tag=edited");
      assert.deepEqual(new Map(articles.map((it) => [`/articles/${it.slug}`, it.title])), titles);
    }
  }
});
