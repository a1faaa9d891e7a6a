/**
 * Reads cold keys in the background, before they are needed, while the disk is slow. From the page
 * cache or a local SSD, a blocking read costs less than a trip through the thread pool.
 */
import type { Place } from "../../replication/keys/cold.ts";
import type { DiskLog } from "../../storage/disk-log.ts";

/** The disk is slow if blocking reads wait longer than this on average. */
const slowMs = 0.25;
/** A longer wait counts as this long, because it may be a pause of the whole process. */
const waitMsMax = 2;
/** The average covers about this many reads. */
const recentCount = 16;
/** Copying and checksumming this many bytes may take a millisecond without any waiting. */
const bytesPerMs = 256 * 1024;
/** One read in this many still blocks, since only that shows whether the disk is still slow. */
const probeEvery = 32;
/** Further reads block. The log's writes share the thread pool, and must not queue behind many. */
const runningCountMax = 64;
const readyCountMax = 1_024;
/** The bound on the bytes that are being read, and again on those that wait to be taken. */
const bytesMax = 8 * 1024 * 1024;

export class ReadAhead {
  readonly #log: Pick<DiskLog, "tryRead">;
  /** The bytes that have been read, by address, oldest first. */
  readonly #ready = new Map<number, Uint8Array>();
  #readyBytes = 0;
  #runningCount = 0;
  #runningBytes = 0;
  #askedCount = 0;
  #waitMs = 0;
  /** The number of reads that did not block. */
  takenCount = 0;

  constructor(log: Pick<DiskLog, "tryRead">) {
    this.#log = log;
  }

  get isSlow(): boolean {
    return this.#waitMs > slowMs;
  }

  /** Notes how long a blocking read took. */
  measured(byteCount: number, ms: number): void {
    const waitMs = Math.min(waitMsMax, Math.max(0, ms - byteCount / bytesPerMs));
    this.#waitMs += (waitMs - this.#waitMs) / recentCount;
  }

  /**
   * Starts to read a place, or returns `undefined` if there is nothing to wait for. The promise
   * never rejects: the blocking read that follows a failure reports it.
   */
  fetch(place: Place): Promise<void> | undefined {
    const hasRoom =
      this.#runningCount < runningCountMax && this.#runningBytes + place.byteCount <= bytesMax;
    if (!hasRoom || this.#ready.has(place.address)) return undefined;
    return ++this.#askedCount % probeEvery === 0 ? undefined : this.#read(place);
  }

  /** Hands over the verified bytes of a place, if they have been fetched. */
  take({ address, byteCount }: Place): Uint8Array | undefined {
    const bytes = this.#ready.get(address);
    if (bytes?.length !== byteCount) return undefined;
    this.#drop(address);
    this.takenCount += 1;
    return bytes;
  }

  async #read({ address, byteCount, crc }: Place): Promise<void> {
    this.#runningCount += 1;
    this.#runningBytes += byteCount;
    const bytes = await this.#log.tryRead(address, byteCount, crc);
    this.#runningCount -= 1;
    this.#runningBytes -= byteCount;
    if (bytes === undefined || this.#ready.has(address)) return;
    this.#ready.set(address, bytes);
    this.#readyBytes += byteCount;
    for (const oldest of this.#ready.keys()) {
      if (this.#ready.size <= readyCountMax && this.#readyBytes <= bytesMax) break;
      this.#drop(oldest);
    }
  }

  #drop(address: number): void {
    this.#readyBytes -= this.#ready.get(address)!.length;
    this.#ready.delete(address);
  }
}
