/** Reading a table's rows by HTTP and with the command line's built-in query. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { operationOf } from "../../../src/cli/operation-of.ts";
import { connect } from "../../../src/entry/client.ts";
import { crdt, defineFunction, type RowKey, type Value } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { rowsOperation } from "../../../src/model/readings.ts";
import type { RowsView } from "../../../src/views/views.ts";

const bookOf = (watchState: boolean) =>
  defineFunction({
    whenSplit: "serve",
    watchState,
    ttlMs: 3_600_000,
    state: { lines: crdt.table(), title: crdt.register("") },
    handlers: {
      put(ctx, rows: [RowKey, Value][]) {
        for (const [key, value] of rows) ctx.state.lines.set(key, value);
      },
    },
  });
const functions = { book: bookOf(true), diary: bookOf(false) };

async function open() {
  const cluster = await createTestCluster({ functions });
  const node = cluster.nodes.find(({ id }) => id !== cluster.primaryOf("book", "a/b"))!;
  const ask = async (query: string, table = "lines") => {
    const answer = await node.fetch(
      new Request(`http://node/fn/book/a%2Fb/${table}:rows?${query}`),
    );
    return (await answer.json()) as RowsView & { status?: number; detail: string };
  };
  const keysOf = async (query: string) => {
    const pages: unknown[][] = [];
    for (let after = ""; ;) {
      const { rows, hasMore } = await ask(query + after);
      pages.push(rows.map(([key]) => key));
      if (!hasMore) return pages;
      after = `&after=${encodeURIComponent(JSON.stringify(rows.at(-1)![0]))}`;
    }
  };
  const book = cluster.client.get("book", "a/b");
  return { cluster, node, book, ask, keysOf, [Symbol.asyncDispose]: () => cluster.close() };
}

test("pages return every matching row once, in both directions", async () => {
  await using stage = await open();
  const { book, ask, keysOf } = stage;
  const numbers = Array.from({ length: 120 }, (_, n) => n);
  const keys = [...numbers, "", "7", "ä&b", [1], [1, "a"], [1, "b"], [2]];
  await book.put(keys.map((key) => [key, "x"]));
  assert.deepEqual(await keysOf(""), [keys.slice(0, 100), keys.slice(100)]);
  assert.deepEqual(await keysOf("limit=Infinity"), [keys]);
  assert.deepEqual((await keysOf("descending&limit=7")).flat(), [...keys].reverse());
  assert.deepEqual(await keysOf("gte=8&lt=40&limit=32"), [numbers.slice(8, 40)]);
  assert.deepEqual(await keysOf("gt=5&lte=8&descending=true&limit=2"), [[8, 7], [6]]);
  assert.deepEqual((await keysOf("prefix=[1]&limit=1")).flat(), keys.slice(-4, -1));
  const page = { rows: [["7", "x"]], hasMore: true, offset: 121, size: 127 };
  assert.deepEqual(await ask('gte="7"&limit=1'), page);
  assert.match((await ask('lt="5"')).detail, /lines: lt is a string/);
  assert.equal((await ask("lt=50&descending&limit=20")).offset, 30);
});

test("long values shorten a page instead of failing it", async () => {
  await using stage = await open();
  for (const [key, length] of [100_000, 100_000, 1_000_000, 1_000_000, 1].entries())
    await stage.book.put([[key, "x".repeat(length)]]);
  assert.deepEqual(await stage.keysOf(""), [[0, 1], [2], [3], [4]]);
});

test("a wrong request is told what is wrong", async () => {
  await using stage = await open();
  const mistakes = {
    "gte=ann": /as JSON/,
    "gte={}": /row key/,
    "after=true": /row key/,
    "limit=0": /limit/,
    "descending=1": /descending/,
    "limt=1": /limit/,
  };
  for (const [query, advice] of Object.entries(mistakes)) {
    const { status, detail } = await stage.ask(query);
    assert.equal(status, 400, query);
    assert.match(detail, advice);
  }
  assert.match((await stage.ask("", "title")).detail, /no table 'title'; it has lines/);
});

test("rows can be read without a majority, and not after their key has expired", async () => {
  await using stage = await open();
  const { cluster, node, book, keysOf } = stage;
  await book.put([[1, "x"]]);
  await cluster.settled();
  for (const { id } of cluster.nodes) if (id !== node.id) cluster.pause(id);
  await cluster.advance(30_000);
  assert.deepEqual(await keysOf(""), [[1]]);
  for (const { id } of cluster.nodes) if (id !== node.id) cluster.resume(id);
  await cluster.settled();
  await cluster.skip(3_600_000);
  assert.deepEqual(await keysOf(""), [[]]);
});

test("rows need the same rights as the state, and OpenAPI lists the readable ones", async () => {
  await using node = await startNode({
    functions,
    auth: ({ token = "" }) => ({
      id: token,
      grants: [
        token === "observe" ? { may: token } : { may: token as "watch", keys: { prefix: "a" } },
      ],
    }),
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
  });
  const get = (token: string, path: string) =>
    node.fetch(
      new Request(`http://node/${path}`, { headers: { authorization: `Bearer ${token}` } }),
    );
  for (const [auth, name, key, status] of [
    ["watch", "book", "a", 200],
    ["watch", "book", "b", 403],
    ["watch", "diary", "a", 403],
    ["query", "book", "a", 403],
  ] as const) {
    assert.equal((await get(auth, `fn/${name}/${key}`)).status, status);
    assert.equal((await get(auth, `fn/${name}/${key}/lines:rows`)).status, status);
    await using client = await connect<typeof functions>({ nodes: [node.address], auth });
    const read = operationOf(client.get(name, key), rowsOperation)({ table: "lines", range: {} });
    await (status === 200 ? read : assert.rejects(read, { code: "permission_denied" }));
  }
  const document = (await (await get("observe", "openapi.json")).json()) as { paths: object };
  const paths = Object.keys(document.paths).filter((path) => path.endsWith(":rows"));
  assert.deepEqual(paths, ["/fn/book/{key}/lines:rows"]);
  assert.deepEqual(await new Validator().validate(document), { valid: true });
});
