/**
 * Notices a disk whose writes neither end nor fail, as on a network volume that has lost its server.
 * A slow disk still finishes a write now and then, and on an idle one no write waits.
 */
import type { Logger } from "../../platform/platform.ts";
import type { NodeDisk } from "../disk/node-disk.ts";

/**
 * A disk hangs once a write has waited at this many looks in a row, and none has finished. Looks
 * are counted instead of seconds, because a paused process cannot learn that its write has finished.
 */
const stillLooksMax = 20;

const advice =
  "check the disk, and stop no other node until it works: durable calls need a majority that can write";

type WatchedDisk = Pick<NodeDisk, "unsyncedMs" | "figures" | "failure" | "path">;

export class DiskWatch {
  readonly #disk: WatchedDisk;
  readonly #logger: Logger;
  /** How many groups of records had been synced at the last look. */
  #groupCount = -1;
  #stillLooks = 0;

  constructor(disk: WatchedDisk, logger: Logger) {
    this.#disk = disk;
    this.#logger = logger;
  }

  /** The fields of the node's `disk` status while the disk hangs. */
  get report(): { readonly problem: string; readonly advice: string } | undefined {
    const { unsyncedMs, path } = this.#disk;
    if (this.#stillLooks < stillLooksMax || unsyncedMs === undefined) return undefined;
    const seconds = Math.round(unsyncedMs / 1_000);
    return { problem: `the disk hangs: a write to ${path} has waited for ${seconds} s`, advice };
  }

  /** Call this about once a second. */
  look(): void {
    const { unsyncedMs, figures, failure } = this.#disk;
    const isStill =
      unsyncedMs !== undefined && failure === undefined && figures.groupCount === this.#groupCount;
    // A disk that has gone from hanging to failing logs its own recovery.
    if (!isStill && this.#stillLooks >= stillLooksMax && failure === undefined)
      this.#logger.info("the disk no longer hangs");
    this.#groupCount = figures.groupCount;
    this.#stillLooks = isStill ? this.#stillLooks + 1 : 0;
    if (this.#stillLooks === stillLooksMax) this.#logger.error(this.report!.problem, { advice });
  }
}
