/**
 * Small records that a node can compute again, in one file for each partition beside the log.
 * Nothing is synced, and any record may be lost or outdated, so a failure here is never an error.
 *
 *     file = (length u32 · crc u32 · record)*
 */
import { crc32 } from "node:zlib";
import { ByteReader } from "../codec/byte-reader.ts";
import { ByteWriter } from "../codec/byte-writer.ts";
import { noop } from "../model/empty.ts";
import type { PartitionId } from "../model/ids.ts";
import type { Folder } from "../platform/folder.ts";
import { letOthersRun } from "../platform/pause.ts";
import type { Timer, Timers } from "../platform/platform.ts";

const headerBytes = 8;
/** How much of a file is read at a time. Smaller files are not compacted for their size. */
const windowBytes = 32 * 1024;
/** Waiting records are written early once they take this much memory. */
const batchBytes = 2 * 1024 * 1024;
/** If the disk is so slow that this much waits, further records are dropped. */
const waitingBytesMax = 4 * batchBytes;
/** The estimated memory of a waiting record besides its bytes. */
const recordHeapBytes = 100;
const filesAtOnce = 4;
/** A compaction yields to the event loop after this many records. */
const recordsPerSlice = 512;
/** A file must have grown by this factor since its last compaction to get another. */
const growthMin = 1.5;
/** How long a purge waits for those of other partitions. */
const purgeMs = 1_000;

export interface CacheOptions {
  /** The name of the files' folder. */
  readonly name: string;
  /** How long records wait for others to be written with. */
  readonly lingerMs: number;
  /** Returns a record's key, or `undefined` if it is outdated. Compaction keeps one for each key. */
  readonly currentKey: (partition: PartitionId, record: Uint8Array) => string | undefined;
}

export class CacheFiles {
  readonly #folder: Folder;
  readonly #timers: Timers;
  readonly #options: CacheOptions;
  readonly #waiting = new Map<PartitionId, Uint8Array[]>();
  /** The partitions whose files are compacted before anything is appended to them. */
  readonly #untidy = new Set<PartitionId>();
  readonly #compactedBytes = new Map<PartitionId, number>();
  #waitingBytes = 0;
  #timer: Timer | undefined;
  #isPurging = false;
  #writing: Promise<void> | undefined;
  #isClosed = false;

  constructor(folder: Folder, timers: Timers, options: CacheOptions) {
    this.#folder = folder;
    this.#timers = timers;
    this.#options = options;
  }

  add(partition: PartitionId, record: Uint8Array): void {
    if (this.#waitingBytes > waitingBytesMax || headerBytes + record.length > windowBytes) return;
    this.#waitingBytes += recordHeapBytes + record.length;
    this.#waitingFor(partition).push(record);
    this.#schedule();
  }

  /** Removes a partition's outdated records soon. */
  tidy(partition: PartitionId): void {
    this.#untidy.add(partition);
    this.#waitingFor(partition);
    this.#schedule();
  }

  /** Like `tidy`, but within about a second, because the records may hold deleted data. */
  purge(partition: PartitionId): void {
    if (!this.#isPurging) this.#cancelTimer();
    this.#isPurging = true;
    this.tidy(partition);
  }

  /** A partition's records, including those that are not written yet. It reads synchronously. */
  *records(partition: PartitionId): Generator<Uint8Array, void> {
    yield* [...(this.#waiting.get(partition) ?? [])];
    // Whatever was appended after a damaged record could never be read.
    if (!(yield* this.#stored(partition))) this.tidy(partition);
  }

  /** Writes the records that still wait. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
    if (this.#waiting.size > 0) await (this.#writing ??= this.#writeAll());
  }

  #waitingFor(partition: PartitionId): Uint8Array[] {
    if (!this.#waiting.has(partition)) this.#waiting.set(partition, []);
    return this.#waiting.get(partition)!;
  }

  #schedule(): void {
    if (this.#isClosed || this.#writing !== undefined || this.#waiting.size === 0) return;
    const write = (): void => void (this.#writing ??= this.#writeAll());
    if (this.#waitingBytes >= batchBytes) write();
    else
      this.#timer ??= this.#timers.after(this.#isPurging ? purgeMs : this.#options.lingerMs, write);
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #writeAll(): Promise<void> {
    this.#cancelTimer();
    this.#isPurging = false;
    if (this.#waitingBytes > 0) await this.#folder.makeFolder(this.#options.name).catch(noop);
    const partitions = [...this.#waiting.keys()].values();
    const work = async (): Promise<void> => {
      for (const partition of partitions) await this.#write(partition);
    };
    await Promise.all(Array.from({ length: filesAtOnce }, work));
    this.#writing = undefined;
    this.#schedule();
  }

  async #write(partition: PartitionId): Promise<void> {
    const waiting = this.#waitingFor(partition);
    const records = [...waiting];
    try {
      let wanted = records;
      if (this.#untidy.delete(partition)) {
        await this.#compact(partition);
        wanted = records.filter(
          (record) => this.#options.currentKey(partition, record) !== undefined,
        );
      }
      if (wanted.length > 0) await this.#append(partition, framed(wanted));
    } catch {
      this.#untidy.add(partition);
    }
    for (const { length } of waiting.splice(0, records.length))
      this.#waitingBytes -= recordHeapBytes + length;
    if (waiting.length === 0) this.#waiting.delete(partition);
  }

  /** Compacts a file when its size passes a power of two, which needs no memory of earlier runs. */
  async #append(partition: PartitionId, bytes: Uint8Array): Promise<void> {
    const size = await this.#folder.append(this.#pathOf(partition), bytes);
    const sizeMin = Math.max(windowBytes, growthMin * (this.#compactedBytes.get(partition) ?? 0));
    const hasDoubled = Math.clz32(size) < Math.clz32(size - bytes.length);
    if (hasDoubled && size >= sizeMin) await this.#compact(partition);
  }

  async #compact(partition: PartitionId): Promise<void> {
    const keys = new Set<string>();
    const writer = new ByteWriter();
    let count = 0;
    const stored = this.#stored(partition);
    let next = stored.next();
    for (; next.done !== true; next = stored.next()) {
      const key = this.#options.currentKey(partition, next.value);
      if (key !== undefined && !keys.has(key)) {
        keys.add(key);
        frame(writer, next.value);
      }
      if (++count % recordsPerSlice === 0) await letOthersRun({ timers: this.#timers });
    }
    this.#compactedBytes.set(partition, writer.length);
    const isIntact = next.value;
    if (isIntact && keys.size === count) return;
    await this.#folder.remove(this.#pathOf(partition)).catch(noop);
    if (keys.size > 0) await this.#folder.append(this.#pathOf(partition), writer.take());
  }

  /** Yields a file's records up to the first damaged one, and returns whether there was none. */
  *#stored(partition: PartitionId): Generator<Uint8Array, boolean> {
    for (let position = 0; ;) {
      const window = this.#read(partition, position);
      const reader = new ByteReader(window);
      let end = 0;
      for (let record = unframe(reader); record !== undefined; record = unframe(reader)) {
        end = reader.position;
        yield record;
      }
      if (end === 0 || window.length < windowBytes) return end === window.length;
      position += end;
    }
  }

  #read(partition: PartitionId, position: number): Uint8Array {
    const window = new Uint8Array(windowBytes);
    try {
      return window.subarray(0, this.#folder.readSync(this.#pathOf(partition), position, window));
    } catch {
      return window.subarray(0, 0);
    }
  }

  #pathOf(partition: PartitionId): string {
    return `${this.#options.name}/${partition}`;
  }
}

function framed(records: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter();
  for (const record of records) frame(writer, record);
  return writer.take();
}

function frame(writer: ByteWriter, record: Uint8Array): void {
  writer.u32(record.length);
  writer.u32(crc32(record));
  writer.raw(record);
}

function unframe(reader: ByteReader): Uint8Array | undefined {
  if (reader.remaining < headerBytes) return undefined;
  const [length, crc] = [reader.u32(), reader.u32()];
  // Zeros, which a power cut may leave, would pass for an empty record.
  if (length === 0 || length > reader.remaining) return undefined;
  const record = reader.raw(length);
  return crc32(record) === crc ? record : undefined;
}
