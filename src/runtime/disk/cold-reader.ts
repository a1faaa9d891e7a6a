/** Reads the images of cold entities from the log, and measures those reads. */
import type { LatticeError } from "../../model/error.ts";
import type { PagedImage } from "../../model/paged-image.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Clock, Platform } from "../../platform/platform.ts";
import type { ColdPort, Place } from "../../replication/keys/cold.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import { PagedImages } from "./paged-images.ts";

/** The moving average of the read times covers about this many reads. */
const recentReadCount = 1_000;

export class ColdReader implements ColdPort {
  readonly #log: DiskLog;
  readonly #clock: Clock;
  readonly #onFailed: (error: LatticeError) => void;
  readonly paged: PagedImages;
  #totalMs = 0;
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
    return { count: this.readCount, totalMs: this.#totalMs, recentMs: this.#recentMs };
  }

  read({ address, byteCount, crc }: Place): Uint8Array {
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

  pin(): () => void {
    return this.#log.pin();
  }

  #note(byteCount: number, ms: number): void {
    this.readCount += 1;
    this.readBytes += byteCount;
    this.#totalMs += ms;
    this.#recentMs += (ms - this.#recentMs) / Math.min(this.readCount, recentReadCount);
  }
}
