/**
 * A histogram of call durations for each function on this node. Nothing is measured until
 * `isWanted` is set.
 */

/** The upper bounds of the latency histogram's buckets. One more bucket holds all slower calls. */
export const latencyBoundsMs: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
];

export interface Latency {
  /**
   * The number of calls in each bucket of the latency histogram, ending with the overflow bucket.
   */
  readonly counts: readonly number[];
  readonly sumMs: number;
}

export class Latencies {
  /** The histogram of each function: its bucket counts, followed by the sum of the durations. */
  readonly #rows = new Map<string, Float64Array>();
  isWanted = false;

  /** Records the duration of an answered call. */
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

  /** Returns each function's latency histogram, counted since measuring was switched on. */
  read(): ReadonlyMap<string, Latency> {
    const latencies = new Map<string, Latency>();
    for (const [name, row] of this.#rows) {
      latencies.set(name, { counts: [...row.subarray(0, -1)], sumMs: row.at(-1)! });
    }
    return latencies;
  }
}
