/** Tables under watches, searches, events, migration, transactions and expiry, on three nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, type Functions, type Live } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { comparedStateOf } from "../../../src/node/reports/compared-state.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { variants } from "../../support/is-thorough.ts";

const ttlMs = 3_600_000;
const archive = defineFunction({
  state: { lasts: crdt.list<string>() },
  handlers: { keep: ({ state }, text: string) => state.lasts.push(text) },
  queries: { all: ({ state }) => state.lasts.toArray() },
});
const box = defineFunction({
  ttlMs,
  eventsKept: 1,
  state: { mail: crdt.table<string, number>() },
  index: { first: ({ mail }) => mail.range({ limit: 1 })[0]?.[1] },
  events: { put: event<number>() },
  handlers: {
    put(ctx, [key, text]: [number, string]) {
      ctx.state.mail.set(key, text);
      ctx.emit("put", key);
    },
    drop: ({ state }, key: number) => state.mail.delete(key),
    move(ctx, { key, to }: { key: number; to: string }): void {
      const { mail } = ctx.transact(box, to).state;
      mail.set(key, ctx.state.mail.get(key)!);
      ctx.state.mail.delete(key);
      if (mail.size > 1) ctx.fail("failed_precondition", "full");
    },
  },
  queries: { rows: ({ state }) => state.mail.range({ descending: true, limit: 2 }) },
  onExpire(ctx) {
    ctx.send(archive, "all").keep(ctx.state.mail.range().join(" "));
  },
});
const functions = { archive, box };

function readerOf<T>(watch: AsyncIterable<T>): () => Promise<T> {
  const values = watch[Symbol.asyncIterator]();
  return async () => (await values.next()).value as T;
}

test("a watched range sees added, changed and deleted rows; the state shows the size", async () => {
  await using cluster = await createTestCluster({ functions });
  const ann = cluster.client.get("box", "ann");
  const [rows, state] = [readerOf(ann.watch("rows")), readerOf(ann.watch())];
  assert.deepEqual([await rows(), await state()], [[], { mail: { size: 0 } }]);
  await ann.put([1, "a"]);
  assert.deepEqual([await rows(), await state()], [[[1, "a"]], { mail: { size: 1 } }]);
  for (const [change, seen] of [
    [() => ann.put([1, "A"]), "1,A"],
    [() => ann.put([2, "b"]), "2,b 1,A"],
    [() => ann.put([3, "c"]), "3,c 2,b"],
    [() => ann.drop(2), "3,c 1,A"],
  ] as const) {
    await change();
    assert.equal((await rows()).join(" "), seen);
  }
  cluster.crash(cluster.primaryOf("box", "ann"));
  await ann.put([3, "C"]);
  await cluster.advance(10_000);
  assert.equal((await rows()).join(" "), "3,C 1,A");
});

test("indexes, gap events and stored bytes follow a table", async () => {
  await using cluster = await createTestCluster({ functions });
  const ann = cluster.client.get("box", "ann");
  const countOf = async (first: string) =>
    (await cluster.client.total("box", { where: { first } })).count;
  await ann.put([1, "a"]);
  const { cursor } = await readerOf(ann.events())();
  assert.equal(await countOf("a"), 1);
  await ann.put([1, "b"]);
  await cluster.settled();
  assert.deepEqual([await countOf("a"), await countOf("b")], [0, 1]);
  for (const key of [2, 3, 4]) await ann.put([key, "x".repeat(700_000)]);
  const gap = await readerOf(ann.events({ after: cursor }))();
  assert.deepEqual(gap.data, { missed: 4, state: { mail: { size: 4 } } });
  const stats = cluster.node(cluster.primaryOf("box", "ann")).stats();
  const { stateBytes } = stats.functions.find(({ name }) => name === "box")!;
  assert.equal(Math.round(stateBytes / 100_000), 21);
});

test("state diff tells apart tables of the same size", () => {
  const copyWith = (text: string) => {
    const entity = Entity.create("box/ann");
    const draft = new Draft({ entity, shape: box.state, writer: 2, hybridTime: 1 });
    draft.live.mail.set(1, text);
    entity.apply(draft.finish()!);
    return comparedStateOf(entity, box.state);
  };
  assert.deepEqual(copyWith("a"), copyWith("a"));
  assert.notDeepEqual(copyWith("a"), copyWith("b"));
});

test("a transaction changes the tables of both keys or of neither", async () => {
  await using cluster = await createTestCluster({ functions });
  const ann = cluster.client.get("box", "{t}ann");
  for (const key of [1, 2]) await ann.put([key, "a"]);
  await ann.move({ key: 1, to: "{t}bob" });
  await assert.rejects(ann.move({ key: 2, to: "{t}bob" }), /full/);
  const both = async () => [await ann.rows(), await cluster.client.get("box", "{t}bob").rows()];
  assert.deepEqual(await both(), [[[2, "a"]], [[1, "a"]]]);
  cluster.crash(cluster.primaryOf("box", "{t}ann"));
  assert.deepEqual(await both(), [[[2, "a"]], [[1, "a"]]]);
});

test("onExpire reads the rows, which do not return with the next write", async () => {
  await using cluster = await createTestCluster({ functions });
  const ann = cluster.client.get("box", "ann");
  for (const key of [1, 2]) await ann.put([key, "old"]);
  await cluster.skip(ttlMs + 1_000);
  await cluster.settled();
  assert.deepEqual(await cluster.client.get("archive", "all").all(), ["1,old 2,old"]);
  assert.deepEqual(await ann.rows(), []);
  assert.deepEqual(await readerOf(ann.watch())(), { mail: { size: 0 } });
  await ann.put([1, "new"]);
  cluster.crash(cluster.primaryOf("box", "ann"));
  assert.deepEqual(await ann.rows(), [[1, "new"]]);
});

const before = { map: crdt.map<string>(), list: crdt.list<string>() };
const after = { ...before, table: crdt.table<string>() };
const line = "x".repeat(1_000);
const older = defineFunction({
  state: before,
  handlers: {
    map({ state: { map } }, count: number) {
      for (let n = 0; n < count; n++) map.set(`m${map.size}`, line);
    },
    list: ({ state }, count: number) => state.list.push(...Array<string>(count).fill(line)),
  },
  queries: { sizes: ({ state }) => [state.map.size + state.list.length, 0] },
});
const newer = (migrate: (state: Live<typeof after>) => void) =>
  defineFunction({
    version: 2,
    state: after,
    migrate,
    handlers: { map: ({ state }) => state.table.set("new", line) },
    queries: { sizes: ({ state }) => [state.map.size + state.list.length, state.table.size] },
  });

async function upgrade(cluster: TestCluster<{ log: typeof older }>, functions: Functions) {
  for (const { id } of cluster.nodes) {
    await cluster.leave(id);
    await cluster.restart(id, { functions });
    await cluster.settled();
  }
}

for (const kind of variants(["map", "list"])) {
  test(`migrate moves a full ${kind} into a table`, async () => {
    await using cluster = await createTestCluster({ functions: { log: older }, partitions: 4 });
    const log = cluster.client.get("log", "a");
    const fill = async () => {
      for (;;) await log[kind](100);
    };
    await assert.rejects(fill, { code: "too_large", message: /table/ });
    const [count = 0] = await log.sizes();
    const migrated = newer(({ map, list, table }) => {
      for (const [key, text] of [...map.entries(), ...list.toArray().entries()])
        table.set(key, text);
      map.clear();
      list.delete(0, list.length);
    });
    await upgrade(cluster, { log: migrated });
    const page = await cluster.nodes[0]!.fetch(new Request("http://node/fn/log/a/table:rows"));
    assert.equal(((await page.json()) as { size: number }).size, count);
    await log.map(1);
    cluster.crash(cluster.primaryOf("log", "a"));
    assert.deepEqual(await log.sizes(), [0, count + 1]);
  });
}

test("queries do not repeat a migration that writes rows", async () => {
  await using cluster = await createTestCluster({ functions: { log: older }, partitions: 4 });
  const log = cluster.client.get("log", "a");
  await log.list(2);
  let runCount = 0;
  const copying = newer(({ list, table }) => {
    runCount += 1;
    for (const [index, text] of list.toArray().entries()) table.set(index, text);
  });
  await upgrade(cluster, { log: copying });
  assert.deepEqual(await log.sizes(), [2, 2]);
  await cluster.advance(100);
  runCount = 0;
  assert.deepEqual([await log.sizes(), runCount], [[2, 2], 0]);
});

test("a migrate that appends its rows again on every run is refused", async () => {
  await using cluster = await createTestCluster({ functions: { log: older }, partitions: 4 });
  const log = cluster.client.get("log", "a");
  await log.list(2);
  const appending = newer(({ list, table }) => {
    for (const text of list.toArray()) table.set(table.size, text);
  });
  await upgrade(cluster, { log: appending });
  await assert.rejects(log.map(1), /adds the same again.*row/);
});

for (const kind of ["map", "list"] as const) {
  test(`a ${kind} cannot become a table under the same name, and keeps its data`, async () => {
    const retyped = defineFunction({
      version: 2,
      state: { [kind]: crdt.table() },
      migrate: () => undefined,
      handlers: { map: () => undefined },
    });
    const advice = /has become .*table.*, but holds .*(another|a new) name/;
    assert.throws(() => new Registry({ log: older }).checkReplacement({ log: retyped }), advice);
    await using cluster = await createTestCluster({ functions: { log: older }, partitions: 4 });
    const log = cluster.client.get("log", "a");
    await log[kind](2);
    await upgrade(cluster, { log: retyped });
    await assert.rejects(log.map(1), advice);
    await upgrade(cluster, { log: older });
    assert.deepEqual(await log.sizes(), [2, 0]);
  });
}
