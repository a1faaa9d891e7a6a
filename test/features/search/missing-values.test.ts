/** A value that is `undefined` never widens a search, whoever makes it. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import type { FunctionSearcher } from "../../../src/definition/search.ts";
import { collect } from "../../support/collect.ts";

const file = defineFunction({
  state: { path: crdt.register("") },
  index: { path: (state) => state.path.value },
  handlers: { put: (ctx, path: string) => ctx.state.path.set(path) },
});

const emptied = [
  ...["prefix", "gt", "gte", "lt", "lte", "in", "ne", "notIn", "contains"].map((part) => ({
    [part]: undefined,
  })),
  { gte: undefined, lt: undefined },
  { prefix: undefined, gte: "a" },
  { in: undefined, gte: "a" },
  { notIn: undefined, gte: "a" },
  { contains: undefined, gte: "a" },
  undefined,
].map((path) => ({ path }) as never);
const allRefused = emptied.flatMap(() => ["invalid_argument", "invalid_argument"]);

/** Runs both kinds of search with each of the conditions, and returns the codes of their errors. */
async function refusals(search: FunctionSearcher) {
  const codeOf = async (run: () => PromiseLike<unknown>): Promise<string> => {
    try {
      return JSON.stringify(await run());
    } catch (error) {
      return (error as LatticeError).code;
    }
  };
  const codes: string[] = [];
  for (const where of emptied) {
    codes.push(await codeOf(() => search.find(file, where).page()));
    codes.push(await codeOf(() => search.total(file, { where })));
  }
  return codes;
}

const drive = defineFunction({
  state: {},
  tasks: { search: (task) => task.step("search", (step) => refusals(step)) },
  handlers: { search: (ctx) => refusals(ctx), start: (ctx) => ctx.start("search") },
});

const cluster = await createTestCluster({ functions: { file, drive }, nodes: 1, partitions: 4 });
after(() => cluster.close());
const { client } = cluster;
await client.get("file", "1").put("acme/plan");
await client.get("file", "2").put("beta/wages");

test("clients and nodes refuse a condition that undefined leaves empty", () => {
  const refusal = { code: "invalid_argument", message: /path(\.\w+)? is undefined/ };
  for (const searcher of [client, cluster.node("node-1")]) {
    for (const where of emptied) {
      assert.throws(() => searcher.find("file", where), refusal);
      assert.throws(() => searcher.total("file", { where }), refusal);
    }
  }
});

test("handlers and tasks refuse such a condition too", async () => {
  assert.deepEqual(await client.get("drive", "a").search(), allRefused);
  const id = await client.get("drive", "a").start();
  assert.deepEqual((await cluster.taskEnd("drive", "a", id)).result, allRefused);
});

test("a prefix or a where that is undefined is refused", async () => {
  const [none, refusal] = [
    undefined as never,
    { code: "invalid_argument", message: /is undefined/ },
  ];
  assert.throws(() => client.keys("file", { prefix: none }), refusal);
  assert.throws(() => client.find("file", {}, { prefix: none }), refusal);
  assert.throws(() => client.find("file", none), refusal);
  assert.throws(() => client.total("file", { prefix: none }), refusal);
  assert.throws(() => client.total("file", { where: none }), refusal);
  await assert.rejects(client.holderOf("file", "path", "a", { prefix: none }), /prefix/);
});

test("an optional bound, an empty range and optional options still work", async () => {
  const count = async (...[where, options]: [object, object?]) =>
    (await collect(client.find("file", where, options))).length;
  assert.equal(await count({ path: { gte: "b", lt: undefined } }), 1);
  assert.equal(await count({ path: {} }), 2);
  assert.equal(await count({}, { after: undefined }), 2);
  assert.equal((await client.find("file", {}).page({ cursor: undefined })).items.length, 2);
  assert.equal((await client.total("file", { by: undefined })).count, 2);
});
