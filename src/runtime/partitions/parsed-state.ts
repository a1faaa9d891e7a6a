/**
 * Parsed state takes several times the memory of its bytes. What is in use stays parsed; what nobody
 * has used for a while is turned back into bytes. Costs time only for entities with such state.
 */
import type { Timers } from "../../platform/platform.ts";
import type { Entity, Parsed } from "../../state/entity.ts";

/** What was not used for so long is released, at the latest after twice that. */
export const parsedKeptMs = 10_000;

export class ParsedState {
  readonly #timers: Pick<Timers, "after">;
  /** Used since the last check, and between that and the one before. */
  #recent = new Set<Parsed>();
  #earlier = new Set<Parsed>();
  #isLooking = false;

  /** @param timers closed when the node stops */
  constructor(timers: Pick<Timers, "after">) {
    this.#timers = timers;
  }

  /** Somebody is about to read or change this entity. */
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
