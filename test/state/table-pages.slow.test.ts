import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import * as fc from "fast-check";
import { concatBytes } from "../../src/codec/concat-bytes.ts";
import type { Block } from "../../src/model/paged-image.ts";
import type { Value } from "../../src/model/value.ts";
import { entriesOf, linkedCell } from "../../src/state/crdt/cell-entry.ts";
import { asDict, asTable, nodeBytes } from "../../src/state/crdt/dict-node.ts";
import { seenByAll, seenUpTo, type Removal } from "../../src/state/crdt/seen.ts";
import { valueBytes } from "../../src/state/crdt/stored-value.ts";
import { Entity } from "../../src/state/entity.ts";
import { directoryOf } from "../../src/state/encoding/page-directory.ts";
import { pagesOf, treeLimits } from "../../src/state/tables/page.ts";
import { encodeRow, findRow, rawEntry, rowStarts } from "../../src/state/tables/row-bytes.ts";
import { TableNode } from "../../src/state/tables/table-node.ts";
import { crcOf } from "../../src/storage/crc.ts";

const name = "chat/room";
const usual = { ...treeLimits };
const tiny = { pageBytes: 64, children: 3 };
beforeEach(() => void Object.assign(treeLimits, usual));

const tableOf = (entity: Entity): TableNode =>
  asTable(entity.contents.get("o/rows")) ?? TableNode.empty;
const keyOf = (index: number): string => String(index).padStart(5, "0");
const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Starts a commit that has seen all that `entity` holds. */
function commit({ context }: Entity, writer = 2): Removal {
  const sequence = context.get(writer) + 1;
  context.advance(writer, sequence);
  return { writer, sequence, seen: seenByAll(context, writer), floors: undefined };
}

function write(entity: Entity, path: string[], value: Value, by = commit(entity)): void {
  entity.contents.write(path, by, { ...by, hybridTime: 1, value, bytes: valueBytes(value) });
}

function filled(indexes: number[]): Entity {
  const entity = Entity.create(name);
  for (const index of indexes) write(entity, ["o/rows", keyOf(index)], `message ${index}`);
  return entity;
}

/** The number of pages that `table` does not share with `earlier`. */
function newPages(table: TableNode, earlier: TableNode): number {
  const shared = new Set(earlier.pages());
  return table.pages().filter((page) => !shared.has(page)).length;
}

function assertLikeMap(entity: Entity, from: string, to: string): void {
  const table = tableOf(entity);
  const map = asDict(entity.contents.get("v/rows"));
  const rows = [...(map?.children ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
  const between = rows.filter(([key]) => key >= from && key < to);
  assert.deepEqual([...table.rows()], rows);
  assert.deepEqual([...table.rows({ from, to })], between);
  assert.deepEqual([...table.rows({ from, to, descending: true })], between.reverse());
  assert.deepEqual(table.get(from), map?.children.get(from));
  assert.equal(table.rank(to), rows.filter(([key]) => key < to).length);
  assert.equal(entity.contents.bytes, map ? 16 + nodeBytes(map) + entity.contents.tableBytes : 0);
  for (const page of table.pages()) {
    const fresh = pagesOf(page.rows)[0]!;
    const latest = ({ writers }: typeof page): number[] =>
      [1, 2, 3].map((writer) => seenUpTo(writers, writer));
    assert.deepEqual([page.size, page.hash, latest(page)], [fresh.size, fresh.hash, latest(fresh)]);
    assert.ok(page.earliest <= fresh.earliest);
  }
}

test("a table holds the cells that a map holds after the same writes, removals and merges", async () => {
  Object.assign(treeLimits, tiny);
  const key = fc.oneof(fc.nat(40).map(String), fc.constantFrom("", "é", "\uffff", "😀"));
  const step = fc.tuple(fc.nat(19), fc.nat(2), key, key);
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 150, size: "max" }), (steps) => {
      const copies = upTo(3).map(() => Entity.create(name));
      for (const [action, at, row, bound] of steps) {
        const entity = copies[at]!;
        const other = copies[(at + 1) % 3]!;
        const by = commit(entity, at + 1);
        for (const field of ["o/rows", "v/rows"]) {
          if (action < 13) write(entity, [field, row], "x".repeat(action === 0 ? 99 : action), by);
          else if (action < 17) entity.contents.remove([field, row], by);
          else if (action === 17)
            entity.contents.remove([field], { ...by, sequence: by.sequence >> 1 });
        }
        if (action === 18) entity.merge(other);
        if (action === 19) entity.merge(Entity.decode(name, other.encode()));
        assertLikeMap(entity, row, bound);
      }
    }),
    { numRuns: 40 },
  );
});

test("tables that are read on demand behave like those in memory, and count what is unread", async () => {
  Object.assign(treeLimits, tiny);
  const step = fc.tuple(fc.nat(20), fc.constantFrom("o/rows", "o/more"), fc.nat(70).map(keyOf));
  const steps = fc.array(step, { maxLength: 60, size: "max" });
  function act(entity: Entity, [action, field, row]: [number, string, string]): unknown {
    const by = commit(entity, 1 + (action % 3));
    if (action < 8) write(entity, [field, row], "x".repeat(action ** 3), by);
    else if (action < 16) entity.contents.remove([field, row], by);
    else if (action === 16) entity.contents.remove([field], { ...by, sequence: by.sequence >> 1 });
    const table = asTable(entity.contents.get(field));
    return [entity.summary(), table?.rank(row), table?.rows({ from: row }).next().value];
  }
  await fc.assert(
    fc.property(steps, steps, fc.integer({ min: 1, max: 900 }), (before, after, chunkBytes) => {
      const entity = Entity.create(name);
      for (const each of before) act(entity, each);
      write(entity, ["v/between", "key"], "value");
      for (const at of upTo(20)) write(entity, ["o/rows", keyOf(3 * at)], "some text");
      const bytes = entity.encode().slice();
      const chunks = upTo(Math.ceil(bytes.length / chunkBytes)).map((at) =>
        bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes),
      );
      const directory = directoryOf(name, chunks, crcOf)!;
      assert.deepEqual(directoryOf(name, entity.encodeChunked(), crcOf), directory);
      let unreadBytes = bytes.length - directory.head.offset;
      const read = ({ offset, byteCount, crc }: Block): Uint8Array => {
        const block = bytes.slice(offset, offset + byteCount);
        assert.equal(crcOf([block]), crc);
        unreadBytes -= byteCount;
        return block;
      };
      const paged = Entity.open(name, { directory, isInMemory: false, read, grew: () => {} });
      const clone = paged.clone();
      assert.deepEqual([paged.summary(), unreadBytes], [entity.summary(), entity.tableBytes]);
      for (const each of after) {
        assert.deepEqual(act(paged, each), act(entity, each));
        assert.equal(paged.unreadBytes, unreadBytes);
      }
      assert.equal(Entity.decode(name, paged.encode()).stateHash(), entity.stateHash());
      assert.deepEqual([clone.encode(), unreadBytes], [bytes, 0]);
    }),
    { numRuns: 40 },
  );
});

test("writes, merges and partial clears share the pages that they do not change", () => {
  const entity = filled(upTo(3_000));
  const before = tableOf(entity);
  const clone = entity.clone();
  write(clone, ["o/rows", keyOf(1_500)], "edited", commit(clone, 3));
  assert.equal(tableOf(entity).get(keyOf(1_500))?.value, "message 1500");
  assert.equal(newPages(tableOf(clone), before), 1);

  entity.merge(Entity.decode(name, clone.encode()));
  assert.equal(tableOf(entity).get(keyOf(1_500))?.value, "edited");
  assert.equal(newPages(tableOf(entity), before), 1);

  const cleared = before.clear({ writer: 3, sequence: 1, seen: [2, 1_000], floors: undefined });
  assert.equal(cleared.size, 2_000);
  assert.equal(newPages(cleared, before), 1);
});

test("pages stay well filled in any order of writing, and after most rows are deleted", () => {
  const ascending = upTo(3_000);
  const scattered = ascending.map((index) => (index * 1_117) % 3_000);
  const fill = (table: TableNode): number => table.bytes / table.pages().length / usual.pageBytes;
  for (const order of [ascending, ascending.toReversed(), scattered]) {
    const entity = filled(order);
    assert.ok(fill(tableOf(entity)) > (order === scattered ? 0.5 : 0.9));
    for (const index of scattered.slice(400))
      entity.contents.remove(["o/rows", keyOf(index)], commit(entity));
    assert.ok(fill(tableOf(entity)) > 0.35);
  }
});

test("a row of 1 MiB gets its own page, and decoded pages do not keep their image alive", () => {
  const entity = filled(upTo(10));
  const value = new Uint8Array(2 ** 20).fill(7);
  write(entity, ["o/rows", keyOf(4)], value);
  const table = tableOf(Entity.decode(name, Buffer.from(entity.encode())));
  assert.deepEqual(table.get(keyOf(4))?.value, value);
  assert.equal(table.pages()[1]!.size, 1);
  for (const page of table.pages()) assert.equal(page.rows.buffer.byteLength, page.bytes);
});

test("the state hash depends on the rows, but not on how pages are split", () => {
  const large = filled(upTo(200));
  Object.assign(treeLimits, tiny);
  const small = filled(upTo(200));
  assert.notEqual(tableOf(small).pages().length, tableOf(large).pages().length);
  assert.equal(small.stateHash(), large.stateHash());
  write(small, ["o/rows", keyOf(7)], "a");
  write(large, ["o/rows", keyOf(7)], "b");
  assert.notEqual(small.stateHash(), large.stateHash());
});

test("an image whose pages are damaged or cut is refused", async () => {
  Object.assign(treeLimits, tiny);
  const indexes = fc.array(fc.nat(99), { minLength: 1 });
  const flips = fc.integer({ min: 1, max: 255 });
  await fc.assert(
    fc.property(indexes, fc.nat(), flips, (rows, place, flip) => {
      const image = filled(rows).encode();
      const start = Buffer.from(image).indexOf("o/rows") + "o/rows".length;
      const at = start + (place % (image.length - start));
      for (const damaged of [image.slice(0, at), image.with(at, image[at]! ^ flip)])
        assert.throws(() => Entity.decode(name, damaged), { code: "incompatible" });
    }),
    { numRuns: 1_000, seed: 1 },
  );
});

test("a stored image of format 10 with two pages and concurrent writes opens whole", () => {
  const stored = [
    "BlIAAAAFAAACgICAgICAgAICgYCAgICAgAIBAAEGby9yb3dzAgKAgICAgICAAgGBgICAgICAAgEBAbKkT75CAYCA",
    "gICAgIACAgIBdWy2jyQAAAAAAAAAQQRTYW5ugICAgICAgAIBgICAgICAgAQMgaR0ZXh0pWhlbGxvgYCAgICAgAIB",
    "gICAgICAgAQMq2Zyb20gYSBmb3JrIwVTem/Dq4CAgICAgIACAoCAgICAgIAEC5LLP/gAAAAAAADA",
  ];
  const entity = Entity.decode(name, new Uint8Array(Buffer.from(stored.join(""), "base64")));
  const rows = [...tableOf(entity).rows()];
  assert.deepEqual(
    rows.map(([key, cell]) => [key, ...entriesOf(cell).map(({ value }) => value)]),
    [
      ["Sann", { text: "hello" }, "from a fork"],
      ["Szoë", [1.5, null]],
    ],
  );
  assert.equal(entity.stateHash(), 6772763106295606);
});

test("a row is found where `<` puts its key, whatever its characters", async () => {
  const unit = fc.constantFrom(
    "\0",
    "a",
    "a".repeat(127),
    "b",
    "\x7f",
    "é",
    "\ud7ff",
    "😀",
    "\ue000",
    "\uffff",
  );
  const keys = fc.string({ unit, maxLength: 4 });
  const entry = { writer: 1, sequence: 1, hybridTime: 1, value: "x".repeat(130), bytes: 0 };
  const cell = linkedCell([rawEntry(entry)]);
  await fc.assert(
    fc.property(fc.uniqueArray(keys), keys, (stored, absent) => {
      const rows = stored.sort().map((key) => encodeRow(key, cell));
      for (const key of [...stored, absent]) {
        const index = stored.filter((other) => other < key).length;
        const start = concatBytes(rows.slice(0, index)).length;
        const end = start + (stored[index] === key ? rows[index]!.length : 0);
        const page = concatBytes(rows);
        assert.deepEqual(findRow(page, rowStarts(page), key), { index, start, end });
      }
    }),
    { seed: 1 },
  );
});
