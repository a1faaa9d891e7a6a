/**
 * A histogram of call durations. Rounding to two significant digits keeps it to a few hundred
 * counters.
 */
export class Latencies {
  readonly #counts = new Map<number, number>();
  count = 0;

  add(ms: number): void {
    const rounded = Number(ms.toPrecision(2));
    this.#counts.set(rounded, (this.#counts.get(rounded) ?? 0) + 1);
    this.count += 1;
  }

  /**
   * The duration in milliseconds within which `share` (0 to 1) of the calls finished, or 0 if none
   * was measured.
   */
  quantile(share: number): number {
    let left = share * this.count;
    let last = 0;
    for (const [ms, count] of [...this.#counts].sort(([a], [b]) => a - b)) {
      last = ms;
      left -= count;
      if (left <= 0) break;
    }
    return last;
  }
}
