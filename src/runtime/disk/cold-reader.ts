/** Reads the images of cold entities from the log, and measures those reads. */
import type { LatticeError } from "../../model/error.ts";
import type { PagedImage } from "../../model/paged-image.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Clock, Platform } from "../../platform/platform.ts";
import type { ColdPort, Place } from "../../replication/keys/cold.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import { PagedImages } from "./paged-images.ts";
import { ReadAhead } from "./read-ahead.ts";

/** The moving average of the read times covers about this many reads. */
const recentReadCount = 1_000;

export class ColdReader implements ColdPort {
  readonly #log: DiskLog;
  readonly #clock: Clock;
  readonly #onFailed: (error: LatticeError) => void;
  readonly paged: PagedImages;
  readonly ahead: ReadAhead;
  /** How long reads have blocked the event loop in all. */
  blockedMs = 0;
  #recentMs = 0;
  readCount = 0;
  readBytes = 0;
  /** How many branches of tables were read on demand. */
  branchCount = 0;

  /** @param onFailed called before a read throws, so that no caller can hide the failure */
  constructor(
    log: DiskLog,
    platform: Pick<Platform, "clock" | "timers">,
    onFailed: (error: LatticeError) => void,
  ) {
    this.#log = log;
    this.#clock = platform.clock;
    this.#onFailed = onFailed;
    this.ahead = new ReadAhead(log);
    this.paged = new PagedImages({
      read: (place) => this.read(place),
      preload: ({ address, byteCount, crc }) => log.readSync(address, byteCount, crc),
      failed: onFailed,
      countBranch: () => {
        this.branchCount += 1;
      },
      pause: () => letOthersRun(platform),
    });
  }

  get times() {
    return { count: this.readCount, totalMs: this.blockedMs, recentMs: this.#recentMs };
  }

  /** Fetches what waking the entity at `place` will read. See `ReadAhead.fetch`. */
  fetch(place: Place): Promise<void> | undefined {
    return this.ahead.fetch(this.paged.headOf(place));
  }

  read(place: Place): Uint8Array {
    this.readCount += 1;
    this.readBytes += place.byteCount;
    return this.ahead.take(place) ?? this.#readNow(place);
  }

  #readNow({ address, byteCount, crc }: Place): Uint8Array {
    const startedAt = this.#clock.now();
    try {
      return this.#log.readSync(address, byteCount, crc);
    } catch (error) {
      this.#onFailed(error as LatticeError);
      throw error;
    } finally {
      this.#note(byteCount, this.#clock.now() - startedAt);
    }
  }

  open(place: Place, onGrowth?: () => void): PagedImage | undefined {
    return this.paged.open(place, onGrowth);
  }

  #note(byteCount: number, ms: number): void {
    const blockedCount = this.readCount - this.ahead.takenCount;
    this.ahead.measured(byteCount, ms);
    this.blockedMs += ms;
    this.#recentMs += (ms - this.#recentMs) / Math.min(blockedCount, recentReadCount);
  }
}
