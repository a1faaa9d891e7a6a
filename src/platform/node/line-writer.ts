/** Writes log lines to stderr, synchronously. */
import { writeSync } from "node:fs";

const stderrDescriptor = 2;
/** How long to wait before retrying a log write to a full pipe. */
const pipeWaitMs = 10;
const pipeWaits = 5;

/**
 * A log destination that writes each line in full, or throws. It replaces pino's own stream, which
 * buffers unwritten output without limit.
 */
export class LineWriter {
  /** Whether the last log line was only partly written. */
  #isTorn = false;
  /**
   * Whether a log write timed out waiting for a full pipe to drain. While this is set, writes skip
   * the wait. A successful write clears it.
   */
  #isStuck = false;

  write(line: string): void {
    const bytes = Buffer.from(this.#isTorn ? `\n${line}` : line);
    let written = 0;
    let waits = this.#isStuck ? pipeWaits : 0;
    while (written < bytes.length) {
      try {
        written += writeSync(stderrDescriptor, bytes, written);
        this.#isTorn = true;
        this.#isStuck = false;
      } catch (error) {
        const isFull = (error as NodeJS.ErrnoException).code === "EAGAIN";
        this.#isStuck = isFull && waits >= pipeWaits;
        if (!isFull || this.#isStuck) throw error;
        waits += 1;
        sleepSync(pipeWaitMs);
      }
    }
    this.#isTorn = false;
  }
}

function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
