/**
 * Limits how often a busy node commits the removal of delivered calls. Such a commit costs nearly
 * as much as a call, however many it removes. The first few of a period are made at once, so a quiet
 * node never waits. The others wait for the period's end, and then cover all answers since. After such
 * a period, all of the next one wait.
 */
import type { Timers } from "../../platform/platform.ts";

export const periodMs = 250;
/** How many commits of a period are made at once. */
export const promptCountMax = 16;
/** The most senders that wait, which bounds the burst of commits at the end of a period. */
const waitingMax = 512;

interface Waiting {
  /** Returns whether the commit waits for another period. */
  periodEnded(): boolean;
}

export class ConfirmationPace {
  readonly #timers: Pick<Timers, "after">;
  readonly #promptCountMax: number;
  #askedCount = 0;
  #isInPeriod = false;
  #wasBusy = false;
  readonly #waiting = new Set<Waiting>();

  constructor(timers: Pick<Timers, "after">, promptCount = promptCountMax) {
    this.#timers = timers;
    this.#promptCountMax = promptCount;
  }

  /** Whether a commit has to wait. If so, `periodEnded` is called at the end of the period. */
  holdsBack(commit: Waiting): boolean {
    this.#askedCount += 1;
    this.#beginPeriod();
    const isBusy = this.#wasBusy || this.#askedCount > this.#promptCountMax;
    if (!isBusy || this.#waiting.size >= waitingMax) return false;
    this.#waiting.add(commit);
    return true;
  }

  #beginPeriod(): void {
    if (this.#isInPeriod) return;
    this.#isInPeriod = true;
    this.#timers.after(periodMs, () => this.#endPeriod());
  }

  #endPeriod(): void {
    this.#isInPeriod = false;
    this.#wasBusy = this.#askedCount > this.#promptCountMax;
    this.#askedCount = 0;
    for (const commit of this.#waiting) if (!commit.periodEnded()) this.#waiting.delete(commit);
    if (this.#wasBusy || this.#waiting.size > 0) this.#beginPeriod();
  }
}
