/** How long a log gets, and how images are spread, for many shapes of state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { randomBelow } from "../../src/model/random.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";
import { Cleaning } from "../../src/storage/cleaning.ts";
import type { RecordKind } from "../../src/storage/records.ts";

const segmentBytes = 64_000;
const changeBytes = 150;
const imageBytesMin = 20;

/** A log of partitions whose sizes are known. */
class SizedLog {
  readonly #cleaning = new Cleaning(segmentBytes);
  readonly sizes: number[];
  #group = 0;
  /** Of the images that were due after one change. */
  burstMax = 0;
  imageBytes = 0;

  constructor(partitionCount: number) {
    this.sizes = new Array<number>(partitionCount).fill(0);
  }

  get bytes(): number {
    return this.#cleaning.segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get liveBytes(): number {
    return this.sizes.reduce((sum, size) => sum + size + imageBytesMin, 0);
  }

  /** @param growth of the partition by this change */
  change(partition: number, growth: number): void {
    this.#append(partition, changeBytes, "plain");
    this.sizes[partition]! += growth;
    let burst = 0;
    for (let due = this.#cleaning.next(); due !== undefined; due = this.#cleaning.next()) {
      const bytes = this.sizes[due]! + imageBytesMin;
      this.#append(due, bytes, "image");
      burst += bytes;
      assert.ok(burst <= 2 * this.liveBytes, "images without an end");
    }
    this.burstMax = Math.max(this.burstMax, burst);
    this.imageBytes += burst;
  }

  #append(partition: number, bytes: number, kind: RecordKind): void {
    this.#group += 1;
    const last = this.#cleaning.segments.at(-1);
    const isFull = last === undefined || last.bytes >= segmentBytes;
    const segment = isFull ? this.#cleaning.addSegment(this.#group, 0) : last;
    this.#cleaning.note(partition, bytes, kind, this.#group);
    segment.bytes += bytes;
    // The disk is always some records behind.
    if (this.#group % 16 === 0) this.#cleaning.synced(this.#group - 8);
  }
}

const shapes = [
  { name: "1,024 equal partitions", partitionCount: 1_024, liveBytes: 3_000_000, skew: 1 },
  {
    name: "partitions of very different sizes",
    partitionCount: 256,
    liveBytes: 3_000_000,
    skew: 4,
  },
  { name: "one partition", partitionCount: 1, liveBytes: 1_000_000, skew: 1 },
  { name: "hardly any state", partitionCount: 64, liveBytes: 9_000, skew: 1 },
];

for (const { name, partitionCount, liveBytes, skew } of shapes) {
  test(`${name}: the log takes 3 times the state and 3 segments, and images come one by one`, () => {
    const random = seededRandom(3);
    const log = new SizedLog(partitionCount);
    const draw = (): number => Math.floor(random() ** skew * partitionCount);
    while (log.liveBytes < liveBytes) log.change(draw(), 100);
    log.burstMax = 0;
    log.imageBytes = 0;
    const largest = Math.max(...log.sizes);
    const bytesMax = 3 * log.liveBytes + 3.2 * segmentBytes + largest;
    const changeCount = Math.ceil((6 * liveBytes + 10 * segmentBytes) / changeBytes);
    for (let count = 0; count < changeCount; count++) {
      log.change(draw(), 0);
      assert.ok(log.bytes <= bytesMax, `${log.bytes} of ${bytesMax}`);
    }
    const burstMax = 3 * largest + segmentBytes / 16;
    assert.ok(log.burstMax <= burstMax, `${log.burstMax} at once`);
    assert.ok(log.imageBytes <= 0.6 * changeCount * changeBytes + largest);
  });
}

test("when most was deleted, few more changes make the log short", () => {
  const log = new SizedLog(256);
  const random = seededRandom(4);
  while (log.liveBytes < 3_000_000) log.change(randomBelow(random, 256), 100);
  for (let partition = 0; partition < 256; partition++) {
    log.change(partition, -0.95 * log.sizes[partition]!);
  }
  for (let count = 0; count < 1_000; count++) log.change(randomBelow(random, 256), 0);
  assert.ok(log.bytes < 600_000, String(log.bytes));
});
