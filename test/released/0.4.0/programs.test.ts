/** Uses what version 0.4.0 added and the tests of its pages leave out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { createHooks } from "latticework/react";
import { callStore, connectionStore, pagesStore, watchStore, type Store } from "latticework/stores";
import { createTestCluster } from "latticework/testing";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { createApi } from "./examples/realworld/api.ts";
import { functions as realWorld } from "./examples/realworld/functions.ts";
import { createStore } from "./examples/realworld/store.ts";
import { values } from "./exports.ts";
import { functions as blog } from "./pages/from-sql/functions.ts";
import { newest } from "./pages/from-sql/newest.ts";
import { functions as users } from "./pages/unique-values/functions.ts";

const local = { partitions: 16, listen: { port: 0 }, logger: "silent" } as const;

test("every exported value is there", () => {
  assert.equal(values.indexOf(undefined), -1);
});

test("example realworld", async () => {
  await using node = await startNode({ ...local, functions: realWorld });
  const api = createApi(createStore(node), "the secret of this test");
  const post = (route: string, input: object, token = "") =>
    api.request(`/api${route}`, { method: "POST", headers: { authorization: `Token ${token}` }, body: JSON.stringify(input) });
  const user = { username: "ann", email: "ann@example.org", password: "a long password" };
  const { token } = ((await (await post("/users", { user })).json()) as { user: { token: string } }).user;
  assert.equal((await post("/users", { user })).status, 422);
  await post("/articles", { article: { title: "Tea", description: "about", body: "text", tagList: ["drinks"] } }, token);
  const listed = await api.request("/api/articles?tag=drinks&author=ann");
  assert.match(await listed.text(), /"title":"Tea".*"articlesCount":1/);
  assert.deepEqual(await (await api.request("/api/tags")).json(), { tags: ["drinks"] });
});

test("a unique value has one holder, until it takes another", async () => {
  await using cluster = await createTestCluster({ functions: users });
  const { client } = cluster;
  await client.get("user", "ann").setEmail("Ann@example.org");
  await assert.rejects(client.get("user", "bob").setEmail("ann@example.org"), { code: "already_exists" });
  await client.get("user", "ann").setEmail("other@example.org");
  await client.get("user", "bob").setEmail("ann@example.org");
  assert.equal(await client.holderOf("user", "email", "ann@example.org"), "bob");
});

test("a page of a search is joined with other keys", async () => {
  await using cluster = await createTestCluster({ functions: blog });
  const { client } = cluster;
  await client.get("user", "1").rename("Ann");
  for (const [at, title] of ["old", "new"].entries())
    await client.get("post", title).save({ author: "1", title, tags: ["tea", "cake"], at });
  assert.deepEqual(await newest(client, "cake"), [{ title: "new", name: "Ann" }, { title: "old", name: "Ann" }]);
});

test("stores follow a watch and a list of pages, and show a guess at once", { timeout: 300_000 }, async (t) => {
  await using node = await startNode({ ...local, functions: blog });
  await using client = await connect<typeof blog>({ nodes: [node.address] });
  const shows = <S>(store: Store<S>, isWanted: (state: S) => boolean) =>
    new Promise<void>((resolve) => t.after(store.subscribe((state) => isWanted(state) && resolve())));
  assert.equal(connectionStore(client).get().connected, true);

  const name = watchStore(client, (client) => client.get("user", "1").watch("name"));
  await shows(name, ({ status }) => status === "live");
  const renamed = callStore(client).call(
    (client) => client.get("user", "1").rename("Ann"),
    (guess) => guess.update((client) => client.get("user", "1").watch("name"), () => "perhaps Ann"),
  );
  assert.equal(name.get().value, "perhaps Ann");
  await renamed;
  await shows(name, ({ value }) => value === "Ann");

  for (const at of [1, 2, 3]) await client.get("post", `${at}`).save({ author: "1", title: "", tags: [], at });
  const posts = pagesStore(client, (client, cursor) => client.find("post", {}, { order: "at", limit: 2 }).page({ cursor }).watch());
  await shows(posts, ({ value }) => value?.items.length === 2);
  posts.loadMore();
  await shows(posts, ({ value }) => value?.items.map(({ key }) => key).join() === "1,2,3");
});

test("hooks render their initial value on the server", () => {
  const { ClientProvider, useWatch, useConnection } = createHooks<typeof blog>();
  function Name() {
    const { status, value } = useWatch((client) => client.get("user", "1").watch("name"), { initial: "Ann" });
    return `${value} ${status} ${useConnection().connected}`;
  }
  assert.equal(renderToString(createElement(ClientProvider, { client: undefined }, createElement(Name))), "Ann loading false");
});
