/**
 * The times of an instant. Its *date* is what the wall clock showed, and is all that users see. Its
 * `at` orders the instants, and so must rise even if that clock is set back. A new *era* then
 * begins, in which `at` is a fixed amount ahead of the date.
 */
import { clockSkewMsMax } from "../../../membership/clock/cluster-clock.ts";

export interface Dating {
  /** Is later than that of the parent, in milliseconds since the epoch. */
  readonly at: number;
  /** The `at` of the era's first instant. It is absent in the first era. */
  readonly era?: number | undefined;
  /** How far `at` is ahead of the date. It is absent in the first era. */
  readonly shiftMs?: number | undefined;
  /** The cluster time, by which keys expire. It is absent if it agrees with `at`. */
  readonly clusterAt?: number | undefined;
}

/** One moment on both clocks. */
export interface Moment {
  /** The cluster time. */
  readonly at: number;
  /** How far the wall clock is ahead of it. @default 0 */
  readonly wallAheadMs?: number;
}

/** Clocks that are no further apart than this agree. */
const noiseMs = 100;

export function dateOf({ at, shiftMs = 0 }: Dating): number {
  return at - shiftMs;
}

export function clusterTimeOf({ at, clusterAt = at }: Dating): number {
  return clusterAt;
}

export function datingAfter(parent: Dating | undefined, { at, wallAheadMs = 0 }: Moment): Dating {
  const placed = placeAfter(parent ?? { at: 0 }, Math.floor(at + wallAheadMs));
  return { ...placed, clusterAt: Math.abs(at - placed.at) > noiseMs ? Math.floor(at) : undefined };
}

function placeAfter(parent: Dating, date: number): Dating {
  const { era, shiftMs } = parent;
  const isSetBack = date < dateOf(parent) - clockSkewMsMax;
  const hasCaughtUp = parent.at > dateOf(parent) && date > parent.at;
  if (!isSetBack && !hasCaughtUp)
    return { at: Math.max(date + (shiftMs ?? 0), parent.at + 1), era, shiftMs };
  const at = Math.max(date, parent.at + 1);
  return { at, era: at, shiftMs: at - date };
}
