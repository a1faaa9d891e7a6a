/**
 * Turns parsed entity state back into bytes once it has been unused for a while, because the parsed
 * form takes several times as much memory. Entities without parsed state cost nothing here.
 */
import type { Timers } from "../../platform/platform.ts";
import type { Entity, Parsed } from "../../state/entity.ts";

/** Parsed state is turned back into bytes after being unused for one to two times this period. */
export const parsedKeptMs = 10_000;

export class ParsedState {
  readonly #timers: Pick<Timers, "after">;
  /** The parsed states that were used since the last check. */
  #recent = new Set<Parsed>();
  #earlier = new Set<Parsed>();
  #isLooking = false;

  /** @param timers timers that are cancelled when the node stops */
  constructor(timers: Pick<Timers, "after">) {
    this.#timers = timers;
  }

  /** Marks an entity's parsed state as in use, before the entity is read or changed. */
  note({ parsedIfAny }: Entity): void {
    if (parsedIfAny === undefined || this.#recent.has(parsedIfAny)) return;
    parsedIfAny.keep();
    this.#recent.add(parsedIfAny);
    this.#lookLater();
  }

  #lookLater(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#timers.after(parsedKeptMs, () => {
      this.#isLooking = false;
      for (const parsed of this.#earlier) {
        if (!this.#recent.has(parsed)) parsed.passivate();
      }
      this.#earlier = this.#recent;
      this.#recent = new Set();
      if (this.#earlier.size > 0) this.#lookLater();
    });
  }
}
