/**
 * Ends a run in which nodes never stop answering each other: time hardly moves on then, and neither would
 * the run come to an end. A sound cluster of fifteen nodes sends some thousands of frames in a second, and over
 * ten thousand while hundreds of calls are retried because their partitions lack a majority.
 */
import type { Violations } from "./invariants.ts";

const frameCountMax = 30_000;
const windowMs = 1_000;

export class StormWatch {
  readonly #now: () => number;
  readonly #violations: Violations;
  #beganAt = 0;
  #count = 0;

  constructor(now: () => number, violations: Violations) {
    this.#now = now;
    this.#violations = violations;
  }

  /** @throws Error when there is no end of it */
  frame(): void {
    const now = this.#now();
    if (now - this.#beganAt >= windowMs) {
      this.#violations.check("B3", true, () => "");
      this.#beganAt = now;
      this.#count = 0;
    }
    this.#count += 1;
    if (this.#count <= frameCountMax) return;
    const what = `${frameCountMax} frames in ${(now - this.#beganAt).toFixed(0)} ms`;
    this.#violations.check("B3", false, () => what);
    throw new Error(`the nodes do not come to rest: ${what}`);
  }
}
