/**
 * How long the calls of each function took on this node, as numbers of calls by duration. Nothing
 * is measured before somebody wants to know.
 */

/** Upper bounds in milliseconds. What took longer has a place of its own behind them. */
export const latencyBoundsMs: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
];

export interface Latency {
  /** Calls by duration: one number for each bound, and one for the rest. */
  readonly counts: readonly number[];
  readonly sumMs: number;
}

export class Latencies {
  /** By function: the counts, then the sum. */
  readonly #rows = new Map<string, Float64Array>();
  isWanted = false;

  /** A call was answered. */
  note(functionName: string, ms: number): void {
    let row = this.#rows.get(functionName);
    if (row === undefined) {
      row = new Float64Array(latencyBoundsMs.length + 2);
      this.#rows.set(functionName, row);
    }
    let place = 0;
    while (place < latencyBoundsMs.length && ms > latencyBoundsMs[place]!) place += 1;
    row[place]! += 1;
    row[latencyBoundsMs.length + 1]! += ms;
  }

  /** Since `isWanted` was set, by function. */
  read(): ReadonlyMap<string, Latency> {
    const latencies = new Map<string, Latency>();
    for (const [name, row] of this.#rows) {
      latencies.set(name, { counts: [...row.subarray(0, -1)], sumMs: row.at(-1)! });
    }
    return latencies;
  }
}
