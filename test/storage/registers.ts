/**
 * What a node does with its log, as small as possible: the state of a partition is one number, and each
 * change names the one before it, so that a replay notices whatever is missing, doubled or out of order.
 */
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import { randomBelow, type Random } from "../../src/model/random.ts";
import type { Folder } from "../../src/platform/folder.ts";
import type { Platform } from "../../src/platform/platform.ts";
import type { Place } from "../../src/replication/keys/cold.ts";
import { DiskLog, type LogSizes } from "../../src/storage/disk-log.ts";
import type { ReadOutcome, RecordKind } from "../../src/storage/records.ts";

/** So that a short test fills many segments. */
export const smallSizes: LogSizes = {
  segmentBytes: 4_096,
  groupBytes: 1_024,
  behindBytes: 16_384,
  waitingBytesMax: 65_536,
};

export class Registers {
  readonly log: DiskLog;
  /** By partition. */
  values = new Map<number, number>();
  /** What was told to be on the disk. */
  synced = new Map<number, number>();
  /** Where the last synced record of each partition lies. */
  readonly places = new Map<number, Place>();
  readonly #unplaced: (Place & { readonly mark: number; readonly partition: number })[] = [];
  readonly failures: string[] = [];
  readonly #random: Random;
  readonly #pending: {
    readonly mark: number;
    readonly partition: number;
    readonly value: number;
  }[] = [];
  #last = 0;
  #syncedMark = 0;

  constructor(
    folder: Folder,
    platform: Pick<Platform, "clock" | "timers" | "random">,
    sizes: LogSizes = smallSizes,
  ) {
    this.#random = platform.random;
    this.log = new DiskLog({
      folder,
      platform,
      sizes,
      onSynced: (mark) => {
        assert.ok(mark > this.#syncedMark, "a mark was told twice");
        this.#syncedMark = mark;
        while ((this.#pending[0]?.mark ?? Infinity) <= mark) {
          const { partition, value } = this.#pending.shift()!;
          this.synced.set(partition, value);
        }
        while ((this.#unplaced[0]?.mark ?? Infinity) <= mark) {
          const record = this.#unplaced.shift()!;
          if (this.log.holds(record.address)) this.places.set(record.partition, record);
        }
      },
      onFailed: ({ message }) => this.failures.push(message),
    });
  }

  /** Replays the log. What it says is on the disk from then on. */
  async read(): Promise<ReadOutcome> {
    const unfinished = new Map<number, number>();
    const apply = (to: Map<number, number>, partition: number, before: number, value: number) => {
      const held = to.get(partition);
      if (held === undefined && before !== 0) return;
      assert.equal(held ?? 0, before, `partition ${partition} has a gap`);
      to.set(partition, value);
    };
    const outcome = await this.log.read((partition, bytes, kind, address) => {
      this.places.set(partition, extentOf(bytes, address));
      const view = new DataView(bytes.buffer, bytes.byteOffset);
      const [type, before, value] = [bytes[0], view.getFloat64(1), view.getFloat64(9)];
      this.#last = Math.max(this.#last, value);
      if (type === recordTypes.change) {
        apply(this.values, partition, before, value);
        if (unfinished.has(partition)) apply(unfinished, partition, before, value);
      } else if (kind === "image") {
        this.values.set(partition, value);
      } else if (kind === "image-begin") {
        unfinished.set(partition, value);
      } else if (kind === "image-end" && unfinished.has(partition)) {
        this.values.set(partition, unfinished.get(partition)!);
        unfinished.delete(partition);
      }
    });
    this.synced = new Map(this.values);
    return outcome;
  }

  /** Reads records back, and throws if one is missing or has changed. */
  readPlaces(places: Iterable<Place> = this.places.values()): void {
    for (const { address, byteCount, crc } of places)
      assert.equal(crc32(this.log.readSync(address, byteCount, crc)), crc);
  }

  /** Pins the log. The returned function reads the records of this moment, and releases it. */
  pin(): () => void {
    const [places, release] = [[...this.places.values()], this.log.pin()];
    return () => {
      this.readPlaces(places);
      release();
    };
  }

  change(partition: number): void {
    const before = this.values.get(partition) ?? 0;
    this.#last += 1;
    this.values.set(partition, this.#last);
    const change = { before, value: this.#last };
    const mark = this.#append(recordTypes.change, partition, change, "plain");
    this.#pending.push({ mark, partition, value: this.#last });
  }

  /** Writes the images that are due: at once, or in parts with `between` after each. */
  async writeImages(between?: () => Promise<void>): Promise<void> {
    while (!this.log.isBehind) {
      const partition = this.log.nextImage();
      if (partition === undefined) return;
      const value = this.values.get(partition) ?? 0;
      if (between === undefined) {
        this.#append(recordTypes.image, partition, { before: 0, value }, "image");
        continue;
      }
      for (const kind of ["image-begin", "plain", "image-end"] as const) {
        this.#append(recordTypes.image, partition, { before: 0, value }, kind);
        await between();
      }
    }
  }

  #append(
    type: number,
    partition: number,
    { before, value }: { readonly before: number; readonly value: number },
    kind: RecordKind,
  ): number {
    const bytes = new Uint8Array(headBytes + randomBelow(this.#random, 200));
    const view = new DataView(bytes.buffer);
    bytes[0] = type;
    view.setFloat64(1, before);
    view.setFloat64(9, value);
    const cut = randomBelow(this.#random, bytes.length);
    const isWhole = this.#random() < 0.5;
    const pieces = isWhole ? bytes : [bytes.subarray(0, cut), bytes.subarray(cut)];
    const mark = this.log.append(partition, pieces, kind);
    this.#unplaced.push({ mark, partition, ...extentOf(bytes, this.log.lastAddress) });
    // The log has copied it.
    bytes.fill(0xff);
    return mark;
  }
}

export function extentOf(bytes: Uint8Array, address: number): Place {
  return { address, byteCount: bytes.length, crc: crc32(bytes) };
}

const recordTypes = { change: 1, image: 2 };
const headBytes = 17;
