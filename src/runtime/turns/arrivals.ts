/**
 * The turns that have arrived while others ran, or while turns were paused. Calls that somebody waits
 * for alternate with background work, so that a burst of sends or timers on cold keys does not hold
 * them up. Each of the two keeps its order.
 */
import type { Turn } from "./turn.ts";
import { isUnattended } from "./turn-request.ts";

export class Arrivals {
  readonly #attended: Turn[] = [];
  readonly #unattended: Turn[] = [];
  #wasAttended = false;

  get isEmpty(): boolean {
    return this.#attended.length === 0 && this.#unattended.length === 0;
  }

  push(turn: Turn): void {
    const isInBackground = isUnattended(turn.request) || turn.operation.isUpkeep === true;
    (isInBackground ? this.#unattended : this.#attended).push(turn);
  }

  /** Removes the turn that is next. There must be one. */
  shift(): Turn {
    const mustYield = this.#wasAttended && this.#unattended.length > 0;
    this.#wasAttended = this.#attended.length > 0 && !mustYield;
    return (this.#wasAttended ? this.#attended : this.#unattended).shift()!;
  }
}
