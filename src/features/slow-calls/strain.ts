/** What a node reports so that `doctor` can tell whether it is overloaded, or slower than its peers. */

/** How far the report looks back, and so how long a warning can outlast its cause. */
export const strainWindowMs = 30_000;
export const longQueuedMs = 1_000;

export interface Strain {
  /** The attempts that were refused because too many calls were waiting. */
  readonly refusedCount: number;
  /** The calls that were queued for at least `longQueuedMs`. */
  readonly longQueuedCount: number;
  /** The event-loop delay of the last seconds. Absent if the node has only just started. */
  readonly loopDelay: Spread | undefined;
  /** The usual times of the handlers that run often, by `function.handler`. */
  readonly handlers: Readonly<Record<string, HandlerPace>>;
}

export interface HandlerPace {
  readonly running: Spread;
  readonly copies: Spread;
}

/** The quartiles of some durations. */
export interface Spread {
  readonly lowMs: number;
  readonly medianMs: number;
  readonly highMs: number;
}

export function spreadOf(durationsMs: readonly number[]): Spread {
  const sorted = durationsMs.toSorted((a, b) => a - b);
  const at = (share: number): number => sorted[Math.floor(sorted.length * share)]!;
  return { lowMs: at(0.25), medianMs: at(0.5), highMs: at(0.75) };
}
