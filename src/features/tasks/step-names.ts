/**
 * Makes sure that a run uses each name once. The exception is a step inside a step: when the outer
 * one is tried again, it asks for the inner one again, and gets the same outcome as in a replay.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Outcome } from "./stored-task.ts";

/** The uses of names that fall between the first attempt of a step and its current one. */
interface Retry {
  readonly names: StepNames;
  readonly from: number;
  readonly to: number;
}

/** The retry whose body is executing. */
const currentRetry = new AsyncLocalStorage<Retry>();

export class StepNames {
  readonly #uses = new Map<string, { index: number; outcome: Promise<Outcome> }>();
  /** The value of `#useCount` at the first attempt of each step. */
  readonly #firstAttempts = new Map<string, number>();
  #useCount = 0;

  has(name: string): boolean {
    return this.#uses.has(name);
  }

  /** Returns the outcome that `begin` gave at the name's first use, unless this use is a mistake. */
  use(name: string, begin: () => Promise<Outcome>): Promise<Outcome> | undefined {
    const earlier = this.#uses.get(name);
    if (earlier !== undefined && !this.#isOfEarlierAttempt(earlier.index)) return undefined;
    const outcome = earlier?.outcome ?? begin();
    this.#uses.set(name, { index: this.#useCount++, outcome });
    return outcome;
  }

  runAttempt<T>(step: string, body: () => Promise<T>): Promise<T> {
    const to = this.#useCount;
    const from = this.#firstAttempts.get(step) ?? to;
    this.#firstAttempts.set(step, from);
    return from === to ? body() : currentRetry.run({ names: this, from, to }, body);
  }

  #isOfEarlierAttempt(index: number): boolean {
    const retry = currentRetry.getStore();
    return retry?.names === this && retry.from <= index && index < retry.to;
  }
}
