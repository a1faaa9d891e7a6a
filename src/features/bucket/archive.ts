/** Reads and writes the head, the instants and the data under one prefix, and counts the requests. */
import { decodeUtf8, textEncoder } from "../../codec/utf8.ts";
import { equalJitterMs, type BackOff } from "../../model/back-off.ts";
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Platform } from "../../platform/platform.ts";
import { readIndex, readRecords, type Block, type SavedRecord } from "./format/data-object.ts";
import type { Gzip } from "./format/gzip.ts";
import { decodeHead, encodeHead, headKey, type Head } from "./format/head.ts";
import {
  instantFolder,
  instantKey,
  instantKeyBefore,
  instantNameOf,
  type Instant,
  type InstantName,
  type SavedObject,
} from "./format/instant.ts";
import {
  applyDelta,
  deltaOf,
  type InstantDelta,
  type StoredInstant,
} from "./format/instant-delta.ts";
import { storedFormats } from "../../model/version.ts";
import { currentInstant } from "../../old-formats/bucket.ts";
import type { ByteRange, ObjectStore } from "./stores/object-store.ts";

/** A request is repeated a few times, so that one 503 does not waste a long upload. */
const attemptsMax = 3;
const attemptBackOff: BackOff = { baseMs: 500, maxMs: 2_000 };
const checksAtOnce = 32;
/** An object's index is far shorter than this. Many objects are, too, and so take one request. */
const startBytes = 64 * 1024;

export interface VersionedHead {
  readonly head: Head;
  readonly version: string;
}

export interface Traffic {
  requests: number;
  uploadedBytes: number;
  downloadedBytes: number;
}

type Services = Pick<Platform, "timers" | "random" | "ids" | "clock">;

/** An object that an instant needs is missing or damaged. */
export class DamagedObject extends LatticeError {
  /** The number of the first instant that needs the object. */
  readonly number: number;

  constructor(url: string, { key, number }: Pick<SavedObject, "key" | "number">, cause?: unknown) {
    const problem = cause === undefined ? "missing" : "damaged";
    super("failed_precondition", `${url}/${key} is ${problem}`, { cause });
    this.number = number;
  }
}

export function isTransient(error: unknown): error is LatticeError {
  return error instanceof LatticeError && error.code === "unavailable";
}

export class Archive {
  readonly gzip: Gzip;
  readonly traffic: Traffic;
  readonly #store: ObjectStore;
  readonly #platform: Services;
  /** The folder of the store that this archive is in: "", or a path that ends with a slash. */
  readonly #folder: string;
  #abortCount = 0;

  constructor(store: ObjectStore, gzip: Gzip, platform: Services, outer?: [Traffic, string]) {
    this.#store = store;
    this.gzip = gzip;
    this.#platform = platform;
    [this.traffic, this.#folder] = outer ?? [
      { requests: 0, uploadedBytes: 0, downloadedBytes: 0 },
      "",
    ];
  }

  get url(): string {
    return `${this.#store.url}/${this.#folder}`.slice(0, -1);
  }

  /** The archive in which nodes that have lost the prefix, or their majority, leave their state. */
  aside(name: string): Archive {
    const folder = `aside/${name}/`;
    return new Archive(this.#store, this.gzip, this.#platform, [this.traffic, folder]);
  }

  /** Makes the requests under way fail at once, without further attempts. Later ones work. */
  abort(): void {
    this.#abortCount += 1;
    this.#store.close();
  }

  async readHead(): Promise<VersionedHead | undefined> {
    const found = await this.#get(headKey);
    return found && { head: decodeHead(found.bytes, this.url), version: found.version };
  }

  /**
   * Replaces an object if it has the expected version, and returns the new one. It makes a single
   * attempt, because a second could be refused on account of the first.
   */
  swap(key: string, bytes: Uint8Array, expected: string | undefined): Promise<string | undefined> {
    this.traffic.requests += 1;
    this.traffic.uploadedBytes += bytes.length;
    return this.#store.swap(this.#folder + key, bytes, expected);
  }

  swapHead(head: Head, expected: string | undefined): Promise<string | undefined> {
    return this.swap(headKey, encodeHead(head), expected);
  }

  /** @throws DamagedObject */
  async readInstant(key: string): Promise<Instant> {
    return (await this.readWithBases(key)).instant;
  }

  /** @throws DamagedObject */
  async readWithBases(key: string): Promise<StoredInstant> {
    const stored = await this.readAsStored(key);
    if (!("basis" in stored)) return { key, instant: stored };
    const basis = await this.readWithBases(stored.basis);
    return { key, instant: applyDelta(basis.instant, stored), basis };
  }

  /** Reads only an instant's own object. @throws DamagedObject */
  async readAsStored(key: string): Promise<Instant | InstantDelta> {
    const object = { key, number: instantNameOf(key)?.number ?? Infinity };
    const text = await this.#decode(object, (await this.#get(key))?.bytes, (bytes) =>
      this.gzip.decompress(bytes),
    );
    const instant = JSON.parse(decodeUtf8(text, 0, text.length)) as Instant | InstantDelta;
    if (instant.format <= storedFormats.bucket) return currentInstant(instant);
    const message = `${this.url} was written by a later version of latticework: upgrade this node`;
    throw new LatticeError("failed_precondition", message);
  }

  /** Stores an instant, and returns its key. It counts only once the head names it. */
  async writeInstant(instant: Instant, basis?: StoredInstant): Promise<string> {
    const key = instantKey(instant, this.#platform.ids.unique());
    const text = JSON.stringify(basis === undefined ? instant : deltaOf(instant, basis));
    await this.put(key, await this.gzip.compress(textEncoder.encode(text)));
    return key;
  }

  /** Yields the kept instants at or before a time in pages, newest first. */
  async *instantsUpTo(at: number): AsyncGenerator<readonly InstantName[], undefined> {
    // A copy can be started from a prefix whose head is damaged.
    const found = await this.readHead().catch((error: unknown) => {
      if (isTransient(error)) throw error;
    });
    // Older instants remain only as the bases of others, without their own data.
    yield* this.instantsBetween(found?.head.oldestAt ?? -Infinity, at);
  }

  /** Like `instantsUpTo`, for all stored instants between two times, which are included. */
  async *instantsBetween(
    from: number,
    at: number,
  ): AsyncGenerator<readonly InstantName[], undefined> {
    for await (const keys of this.list(instantFolder, instantKeyBefore(at))) {
      const names = keys.flatMap((key) => instantNameOf(key) ?? []);
      const wanted = names.filter((name) => name.at >= from);
      if (wanted.length > 0) yield wanted;
      if (wanted.length < names.length) return;
    }
  }

  /** Returns those of an instant's objects that the store lacks. */
  async lostObjects({ objects }: Instant): Promise<SavedObject[]> {
    const isLost = (object: SavedObject): Promise<boolean> =>
      this.#get(object.key, { offset: 0, length: 1 }).then((found) => found === undefined);
    const lost: SavedObject[] = [];
    for (let at = 0; at < objects.length; at += checksAtOnce) {
      const some = objects.slice(at, at + checksAtOnce);
      const answers = await Promise.all(some.map(isLost));
      lost.push(...some.filter((_, index) => answers[index]));
    }
    return lost;
  }

  /** Downloads a data object, and returns a reader of its blocks. @throws DamagedObject */
  async openObject(object: SavedObject): Promise<AsyncGenerator<SavedRecord[], undefined>> {
    const bytes = (await this.#get(object.key))?.bytes;
    return this.#read(object, await this.#indexOf(object, bytes), bytes, 0);
  }

  /** Like `openObject`, for only the blocks that may have records of the partitions from one to another. */
  async openPartition(
    object: SavedObject,
    from: PartitionId,
    to = from,
  ): Promise<AsyncGenerator<SavedRecord[], undefined>> {
    const start = (await this.#get(object.key, { offset: 0, length: startBytes }))?.bytes;
    const index = await this.#indexOf(object, start);
    const blocks = index.filter(({ first, last }) => first <= to && from <= last);
    const { offset = 0 } = blocks[0] ?? {};
    const length = blocks.reduce((sum, block) => sum + block.length, 0);
    if (offset + length <= start!.length) return this.#read(object, blocks, start, 0);
    const part = await this.#get(object.key, { offset, length });
    return this.#read(object, blocks, part?.bytes, offset);
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#repeat(async () => {
      await this.#store.put(this.#folder + key, bytes);
      this.traffic.uploadedBytes += bytes.length;
    });
  }

  /** @throws DamagedObject if it is missing */
  async copyObject(object: SavedObject, to: Archive): Promise<void> {
    const found = await this.#get(object.key);
    if (found === undefined) throw new DamagedObject(this.url, object);
    await to.put(object.key, found.bytes);
  }

  delete(key: string): Promise<void> {
    return this.#repeat(() => this.#store.delete(this.#folder + key));
  }

  /** Yields the keys in a folder in pages, in ascending order. */
  async *list(folder: string, after = folder): AsyncGenerator<readonly string[], undefined> {
    for (let last = this.#folder + after; ;) {
      const from = last;
      const keys = await this.#repeat(() => this.#store.list(this.#folder + folder, from));
      if (keys.length === 0) return;
      yield keys.map((key) => key.slice(this.#folder.length));
      last = keys.at(-1)!;
    }
  }

  #indexOf(object: SavedObject, start: Uint8Array | undefined): Promise<Block[]> {
    return this.#decode(object, start, (bytes) => readIndex(bytes, object.bytes, this.gzip));
  }

  /** @param from the offset in the object at which `part` begins */
  async *#read(
    object: SavedObject,
    blocks: readonly Block[],
    part: Uint8Array | undefined,
    from: number,
  ): AsyncGenerator<SavedRecord[], undefined> {
    for (const { offset, length } of blocks) {
      const block = part?.subarray(offset - from, offset - from + length);
      yield await this.#decode(object, block, async (bytes) =>
        readRecords(await this.gzip.decompress(bytes)),
      );
    }
  }

  async #decode<T>(
    object: Pick<SavedObject, "key" | "number">,
    bytes: Uint8Array | undefined,
    decode: (bytes: Uint8Array) => Promise<T>,
  ): Promise<T> {
    if (bytes === undefined) throw new DamagedObject(this.url, object);
    return decode(bytes).catch((cause: unknown) => {
      throw new DamagedObject(this.url, object, cause);
    });
  }

  async #get(key: string, range?: ByteRange): ReturnType<ObjectStore["get"]> {
    const found = await this.#repeat(() => this.#store.get(this.#folder + key, range));
    this.traffic.downloadedBytes += found?.bytes.length ?? 0;
    return found;
  }

  async #repeat<T>(request: () => Promise<T>): Promise<T> {
    const { timers, random } = this.#platform;
    const abortCount = this.#abortCount;
    for (let attempt = 0; ; attempt++) {
      this.traffic.requests += 1;
      try {
        return await request();
      } catch (error) {
        const isLast = attempt + 1 >= attemptsMax || this.#abortCount !== abortCount;
        if (isLast || !isTransient(error)) throw error;
      }
      await pause(timers, equalJitterMs(attemptBackOff, attempt, random));
    }
  }
}
