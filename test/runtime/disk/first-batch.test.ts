/** What a start may keep of the records that it collects before it knows the whole log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualDisk } from "../../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { ColdReader } from "../../../src/runtime/disk/cold-reader.ts";
import { encodeEntry } from "../../../src/runtime/disk/entry-codec.ts";
import { FirstBatch } from "../../../src/runtime/disk/first-batch.ts";
import { DiskLog } from "../../../src/storage/disk-log.ts";
import type { RecordKind } from "../../../src/storage/records.ts";

const entry = encodeEntry({ type: "promised", term: { number: 1, process: "a#1" } });
type Logged = readonly [partition: number, kind?: RecordKind, bytes?: Uint8Array];

function coldReader() {
  const time = new VirtualTime({ seed: 1 });
  const platform = time.node("a");
  const folder = new VirtualFolder(new VirtualDisk(time.random), platform);
  const log = new DiskLog({ folder, platform, onSynced: assert.ifError, onFailed: assert.ifError });
  return new ColdReader(log, platform, assert.ifError);
}

/**
 * Collects records at the addresses 1, 2, 3 and so on.
 * @param room the number of entries that fit in the batch
 */
function collected(log: readonly Logged[], images: [number, number][], room = 1_000) {
  const batch = new FirstBatch(coldReader(), 4 * room * entry.length - 1);
  for (const [index, [partition, kind = "plain", bytes = entry]] of log.entries())
    batch.add(partition, bytes, kind, index + 1);
  batch.settle(new Map(images));
  const counts = [...batch.partitions].map(
    ([id, { addedBytes }]) => [id, addedBytes / entry.length] as const,
  );
  return { end: batch.end, counts: Object.fromEntries(counts) };
}

test("an image replaces the records of its partition, also if it lies beyond the batch", () => {
  const log: Logged[] = [[0], [1], [0, "image"], [0], [2], [1, "image"]];
  const images: [number, number][] = [
    [0, 3],
    [1, 6],
  ];
  assert.deepEqual(collected(log, images), { end: Infinity, counts: { 0: 2, 1: 1, 2: 1 } });
  assert.deepEqual(collected([[0], [1], [2], [1, "image"]], [[1, 4]], 2), {
    end: 3,
    counts: { 0: 1, 2: 0 },
  });
});

test("no partition gets more than a usual batch", () => {
  const log = Array.from({ length: 80 }, (): Logged => [0]);
  assert.deepEqual(collected(log, [], 80), { end: 11, counts: { 0: 10 } });
});

test("an unfinished image or an unreadable record leaves the whole log to the second pass", () => {
  const nothing = { end: 0, counts: {} };
  assert.deepEqual(collected([[0, "image"], [1], [0, "image-begin"]], [[0, 1]]), nothing);
  assert.deepEqual(collected([[0], [1, "plain", Uint8Array.of(3, 9)], [0]], []), nothing);
});
