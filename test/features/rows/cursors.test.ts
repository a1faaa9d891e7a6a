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
    keys: ({ state }, range: RowRange) => state.rows.range(range).map(([key]) => key),
    page: ({ state }, range: RowRange & { cursor?: string }) => state.rows.page(range),
  },
});
const start = () => createTestCluster({ functions: { sheet }, nodes: 1, partitions: 8 });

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

test("a page of large rows ends early", async () => {
  await using cluster = await start();
  const table = cluster.client.get("sheet", "a");
  await table.fill({ keys: [1, 2, 3], size: 200_000 });
  const { items, cursor = "" } = await table.page({});
  assert.deepEqual([items.length, (await table.page({ cursor })).items.length], [2, 1]);
});
