import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt, defineFunction, type RowKey, type RowRange } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { spanOf } from "../../../src/model/cursor-span.ts";

const sheet = defineFunction({
  state: { rows: crdt.table<string>() },
  handlers: {
    fill({ state }, { keys, size = 0 }: { keys: RowKey[]; size?: number }) {
      state.rows.clear();
      for (const key of keys) state.rows.set(key, "x".repeat(size));
    },
  },
  queries: {
    orFirst({ state }, cursor: string) {
      try {
        return state.rows.page({ cursor, limit: 1 });
      } catch {
        return state.rows.page({ limit: 1 });
      }
    },
    keys: ({ state }, range: RowRange) => state.rows.range(range).map(([key]) => key),
    page: ({ state }, range: RowRange & { cursor?: string }) => state.rows.page(range),
  },
});
const reader = defineFunction({
  state: { rows: crdt.table<number>(), read: crdt.register<RowKey | null>(null) },
  handlers: {
    join: (ctx) => ctx.transact(sheet, ctx.key).state.rows.page({ limit: 1 }),
    later(ctx, cursor: string) {
      for (const key of [1, 2]) ctx.state.rows.set(key, 0);
      ctx.schedule("read", { inMs: 1 }, cursor);
    },
    read: ({ state }, cursor: string): void =>
      state.read.set(state.rows.page({ cursor }).items[0]!.key),
  },
  queries: { last: ({ state }) => state.read.value },
});
const tenant = defineFunction({
  state: { rows: crdt.table() },
  queries: {
    read: ({ state }, method: "range" | "page" | "count") =>
      void state.rows[method]({ prefix: undefined as never }),
  },
});
/** The cursor behind the row key 1, as 0.8.0 made it. */
const plainCursor = "AQ~~";
const start = () => createTestCluster({ functions: { sheet, reader }, nodes: 1, partitions: 8 });

test("cursors lead through a range, and a span repeats its page", async () => {
  await using cluster = await start();
  const table = cluster.client.get("sheet", "a");
  const item = fc.oneof(fc.integer(), fc.string({ unit: "grapheme", maxLength: 4 }));
  const rowKeys = fc.array(fc.oneof(item, fc.array(item, { maxLength: 3 })));
  await fc.assert(
    fc.property(
      rowKeys,
      fc.boolean(),
      fc.integer({ min: 1, max: 3 }),
      async (keys, descending, limit) => {
        await table.fill({ keys });
        const read: RowKey[] = [];
        let from = "";
        do {
          const { items, cursor = "" } = await table.page({ descending, limit, cursor: from });
          assert.equal(encodeURIComponent(cursor), cursor);
          assert.deepEqual(await table.page({ descending, limit, cursor: spanOf(from, cursor) }), {
            items,
          });
          read.push(...items.map(({ key }) => key));
          from = cursor;
        } while (from !== "");
        assert.deepEqual(read, await table.keys({ descending }));
      },
    ),
    { numRuns: 40 },
  );
});

test("no cursor leads out of the conditions, and a malformed one is refused", async () => {
  await using cluster = await start();
  const table = cluster.client.get("sheet", "a");
  await table.fill({ keys: [1, 2, 3, 4, 5, 6] });
  for (const descending of [false, true]) {
    const after = async (limit: number) => (await table.page({ descending, limit })).cursor!;
    const cursor = spanOf(await after(1), await after(5));
    assert.deepEqual(await table.page({ gt: 2, lt: 4, descending, cursor }), {
      items: [{ key: 3, value: "" }],
    });
  }
  for (const cursor of ["%", "AAAA", "..", 7 as never])
    await assert.rejects(table.page({ cursor }), {
      code: "invalid_argument",
      message: /cursor must/,
    });
});

test("a cursor reveals no row key, and fits only its own table", async () => {
  await using cluster = await start();
  const [table, other] = [cluster.client.get("sheet", "a"), cluster.client.get("sheet", "b")];
  for (const each of [table, other]) await each.fill({ keys: ["a", "bob@example.org", "c"] });
  const cursorAt = async (limit: number) => (await table.page({ limit })).cursor!;
  const cursor = await cursorAt(2);
  for (const skip of [0, 1, 2, 3])
    assert.doesNotMatch(Buffer.from(cursor.slice(skip), "base64url").toString("latin1"), /bob/);
  assert.equal(cursor.length, (await cursorAt(1)).length);
  const refusal = { code: "invalid_argument", message: /of this table; start again/ };
  await assert.rejects(other.page({ cursor }), refusal);
  await assert.rejects(
    table.page({ cursor: `${cursor.slice(0, 5)}AAAA${cursor.slice(9)}` }),
    refusal,
  );
});

test("a cursor of 0.8.0 goes on in a timer, but a caller cannot forge one", async () => {
  await using cluster = await start();
  const key = cluster.client.get("reader", "a");
  await key.later(plainCursor);
  await cluster.advance(1_000);
  assert.equal(await key.last(), 2);
  await assert.rejects(key.read(plainCursor), /cursor must/);
});

test("a cursor is valid on a node that has yet to fetch the secret, even if the query catches errors", async () => {
  await using cluster = await createTestCluster({ functions: { sheet, reader }, partitions: 8 });
  const table = cluster.client.get("sheet", "{a}");
  await table.fill({ keys: [1, 2, 3] });
  const { cursor } = await cluster.client.get("reader", "{a}").join();
  cluster.crash(cluster.primaryOf("sheet", "{a}"));
  assert.equal((await table.orFirst(cursor!)).items[0]!.key, 2);
});

test("a range without a limit has all rows, a page has 100, and a prefix must be defined", async () => {
  await using cluster = await createTestCluster({ functions: { sheet, tenant }, nodes: 1 });
  const table = cluster.client.get("sheet", "a");
  await table.fill({ keys: Array.from({ length: 250 }, (_, at) => at) });
  assert.deepEqual(
    [(await table.keys({})).length, (await table.page({})).items.length],
    [250, 100],
  );
  for (const method of ["range", "page", "count"] as const)
    await assert.rejects(cluster.client.get("tenant", "a").read(method), /prefix is undefined/);
});

test("a page of large rows ends early", async () => {
  await using cluster = await start();
  const table = cluster.client.get("sheet", "a");
  await table.fill({ keys: [1, 2, 3], size: 200_000 });
  const { items, cursor = "" } = await table.page({});
  assert.deepEqual([items.length, (await table.page({ cursor })).items.length], [2, 1]);
});

test("a handler that is the first to page after a start runs once", async () => {
  let runCount = 0;
  const list = defineFunction({
    state: { rows: crdt.table<number>() },
    handlers: {
      fill: ({ state }) => [1, 2].forEach((key) => state.rows.set(key, 0)),
      mail: ({ state }) => ((runCount += 1), state.rows.page({ limit: 1 })),
    },
  });
  await using cluster = await createTestCluster({ functions: { list }, nodes: 1, dataDir: true });
  await cluster.client.get("list", "a").fill();
  await cluster.client.get("list", "a").mail();
  await cluster.leave("node-1");
  await cluster.restart("node-1");
  runCount = 0;
  await cluster.client.get("list", "a").mail();
  assert.equal(runCount, 1);
});
