/**
 * A sliding window of time, divided into periods with one value each. A period begins when its
 * value is first needed, so the window needs no timer. Times are those of the monotonic clock.
 */
export class Recent<T> {
  readonly #periodMs: number;
  readonly #windowMs: number;
  #periods: { readonly beganAt: number; readonly value: T }[] = [];
  #endsAt = -Infinity;
  #newest: T | undefined = undefined;

  constructor({ periodMs, windowMs }: Record<"periodMs" | "windowMs", number>) {
    this.#periodMs = periodMs;
    this.#windowMs = windowMs;
  }

  /** Returns the value of the newest period, unless that period is over. */
  current(now: number): T | undefined {
    return now < this.#endsAt ? this.#newest : undefined;
  }

  /** Begins a period, and returns its value. */
  begin(now: number, value: T): T {
    this.#forget(now);
    this.#periods.push({ beganAt: now, value });
    this.#endsAt = now + this.#periodMs;
    this.#newest = value;
    return value;
  }

  /** Returns the values of the periods that began within the window, oldest first. */
  all(now: number): readonly T[] {
    this.#forget(now);
    return this.#periods.map(({ value }) => value);
  }

  #forget(now: number): void {
    this.#periods = this.#periods.filter(({ beganAt }) => now - beganAt < this.#windowMs);
  }
}
