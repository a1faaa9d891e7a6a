/** The conditions `words` and `all` in whole clusters. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { crdt, defineFunction, words } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";

const post = defineFunction({
  state: {
    title: crdt.register(""),
    body: crdt.register<string | null>(null),
    likes: crdt.counter(),
  },
  index: {
    text: words((state) => [state.title.value, state.body.value]),
    likes: (state) => state.likes.value,
  },
  handlers: {
    name: (ctx, title: string) => ctx.state.title.set(title),
    write: (ctx, body: string) => ctx.state.body.set(body),
    like: (ctx, count: number) => ctx.state.likes.add(count),
  },
  queries: { title: (ctx) => ctx.state.title.value },
});
const box = defineFunction({
  handlers: {},
  queries: {
    async titles(ctx, typed: string) {
      const { items } = await ctx.find(post, { text: { words: typed } }).page({ query: "title" });
      return items.map(({ result }) => result);
    },
  },
});
const functions = { post, box };

async function filled() {
  const cluster = await createTestCluster({ functions, nodes: 3 });
  for (const [at, title] of ["Café Noir", "CAFE NORD", "Noir", "Nobody's café", ""].entries()) {
    await cluster.client.get("post", `p${at}`).name(title);
    await cluster.client.get("post", `p${at}`).like(at + 1);
  }
  return cluster;
}

test("words combine with conditions, order, pages and totals, and stay out of the values", async () => {
  await using cluster = await filled();
  const { client } = cluster;
  const where = { text: { words: "cafe no" }, likes: { gt: 1 } };
  const found = client.find("post", where, { order: "likes", descending: true, limit: 1 });
  const { items, count, cursor } = await found.page({ count: true });
  assert.deepEqual([items, count], [[{ key: "p3", values: { likes: 4 } }], 2]);
  assert.deepEqual(await found.page({ cursor, query: "title" }), {
    items: [{ key: "p1", result: "CAFE NORD" }],
  });
  assert.equal((await client.total("post", { where, sum: "likes" })).sum, 6);
  assert.equal((await collect(client.find("post", { ...where, text: { words: " ?" } }))).length, 4);
});

test("a watched query follows the texts that begin and cease to match", async () => {
  await using cluster = await filled();
  const { client } = cluster;
  const next = nextOf(client.get("box", "any").watch("titles", "noir caf"));
  assert.deepEqual(await next(), ["Café Noir"]);
  await cluster.advance(2_000);
  await client.get("post", "p2").write("A cafeteria.");
  assert.deepEqual(await next(), ["Café Noir", "Noir"]);
  await client.get("post", "p0").name("Café Blanc");
  assert.deepEqual(await next(), ["Noir"]);
});

test("a long article is split once, and one beyond the limits is reported", async (t) => {
  await using cluster = await filled();
  const { client } = cluster;
  const article = (length: number) => Array.from({ length }, (_, at) => `w${at}`).join(" ");
  const page = (typed: string) =>
    client.find("post", { text: { words: typed } }).page({ query: "title" });
  await client.get("post", "p2").write(article(20_000));
  const wanted = { items: [{ key: "p2", result: "Noir" }] };
  assert.deepEqual(await page(`${article(250)} w19999`), wanted);

  const { mock } = t.mock.method(String.prototype, "matchAll");
  await client.get("post", "p2").like(1);
  for (const id of ["node-1", "node-2"])
    await cluster
      .node(id)
      .find("post", { text: { words: "w7" } })
      .page({ query: "title" });
  assert.deepEqual(new Set(mock.calls.map((call) => String(call.this).length)), new Set([2]));
  mock.restore();

  for (const text of ["語".repeat(50_001), "a".repeat(524_289)])
    await assert.rejects(client.get("post", "p0").write(text), { code: "too_large" });
  assert.equal((await page("")).items.length, 5);
});

test("a misuse of words or all is refused with its remedy", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const many = Array.from({ length: 257 }, (_, at) => at);
  for (const [where, message, options] of [
    [{ text: "cafe" }, /text holds words, so its condition must be/],
    [{ text: { words: "a", ne: "b" } }, /text holds words/],
    [{ text: { words: undefined } }, /text.words is undefined/],
    [{ text: { words: many.join(" ") } }, /at most 256 different words/],
    [{ text: { words: "a".repeat(4_097) } }, /shorten the text/],
    [{ txet: { words: "" } }, /has no 'txet'/],
    [{ likes: { words: "" } }, /index it as likes: words/],
    [{ likes: { all: many } }, /at most 256 values/],
    [{ likes: { all: undefined, gt: 1 } }, /likes.all is undefined/],
    [{}, /cannot be sorted/, { order: "text" }],
  ] as const) {
    const search = async () => cluster.client.find("post", where as never, options).page();
    await assert.rejects(search, { code: "invalid_argument", message });
  }
  await assert.rejects(async () => cluster.client.total("post", { by: "text" }), /grouped/);
});

test("words can be searched by HTTP, and OpenAPI describes them", async (t) => {
  const node = await startNode({
    functions,
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
  });
  t.after(() => node.leave());
  await node.get("post", "p").name("Café");
  const read = async (path: string) =>
    (await fetch(node.address.replace("ws:", "http:") + path)).text();
  assert.deepEqual(JSON.parse(await read('/fn/post:find?where={"text":{"words":"CAFÈ"}}')), {
    matches: [{ key: "p", values: { likes: 0 } }],
  });
  const document = await read("/openapi.json");
  assert.match(document, /"text":\{"type":"object","properties":\{"words".*"enum":\["likes"\]/);
  assert.ok((await new Validator().validate(JSON.parse(document) as never)).valid);
});
