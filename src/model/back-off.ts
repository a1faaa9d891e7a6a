/**
 * Exponential back-off with full jitter: uniform between 0 and the ceiling, the ceiling doubling
 * with every attempt. Of the usual variants it needs the fewest calls and the least time when many
 * callers wait for one recovering node, because it spreads them over the whole interval.
 *
 * Source: M. Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015.
 */
import type { Random } from "./random.ts";

/** The initial and the highest upper bound of an exponential back-off's delay, in milliseconds. */
export interface BackOff {
  readonly baseMs: number;
  readonly maxMs: number;
}

/**
 * The back-off between attempts of a call. It is short, because a takeover takes tens of
 * milliseconds.
 */
export const callBackOff: BackOff = { baseMs: 10, maxMs: 1_000 };

/** The back-off between a client's attempts to connect to one node. */
export const clientDialBackOff: BackOff = { baseMs: 250, maxMs: 30_000 };

/**
 * Returns a random delay between 0 and a ceiling that doubles with each `attempt`, counted from 0.
 */
export function fullJitterMs(backOff: BackOff, attempt: number, random: Random): number {
  return random() * ceilingMs(backOff, attempt);
}

/**
 * Like `fullJitterMs`, but at least half the ceiling, so that a few attempts are not used up at
 * once.
 */
export function equalJitterMs(backOff: BackOff, attempt: number, random: Random): number {
  return (ceilingMs(backOff, attempt) * (1 + random())) / 2;
}

function ceilingMs({ baseMs, maxMs }: BackOff, attempt: number): number {
  // 2^31 is far above any ceiling; the bound keeps the power finite for ever-failing callers.
  return Math.min(maxMs, baseMs * 2 ** Math.min(attempt, 31));
}
