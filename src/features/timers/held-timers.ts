/**
 * Delays the timers of imported keys until no more keys have arrived for a while. Many imported
 * timers are already overdue. If they fired at once, their handlers could call, and thereby create,
 * keys that the import has yet to write.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";

/** An import that writes nothing for this long is assumed to be finished or interrupted. */
const importSilenceMs = 10_000;

export class HeldTimers {
  readonly #platform: Pick<Platform, "clock" | "timers">;
  readonly #release: (name: EntityName) => void;
  #names = new Set<EntityName>();
  #lastAt = 0;

  /**
   * @param release is called for each imported key once the import is over and its timers may fire
   */
  constructor(platform: Pick<Platform, "clock" | "timers">, release: (name: EntityName) => void) {
    this.#platform = platform;
    this.#release = release;
  }

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  has(name: EntityName): boolean {
    return this.#names.has(name);
  }

  /** Notes that the import goes on, even if its latest key has no timers or was up to date. */
  prolong(): void {
    this.#lastAt = this.#platform.clock.now();
  }

  add(name: EntityName): void {
    this.prolong();
    this.#names.add(name);
    if (this.#names.size === 1) this.#lookAfter(importSilenceMs);
  }

  #lookAfter(delayMs: number): void {
    this.#platform.timers.after(delayMs, () => {
      const leftMs = this.#lastAt + importSilenceMs - this.#platform.clock.now();
      if (leftMs > 0) {
        this.#lookAfter(leftMs);
        return;
      }
      const names = this.#names;
      this.#names = new Set();
      for (const name of names) this.#release(name);
    });
  }
}
