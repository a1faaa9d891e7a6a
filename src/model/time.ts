/**
 * Hybrid logical time (Kulkarni et al. 2014) packed into one number that can be compared directly:
 * milliseconds since the epoch × 1024 + a counter. If more than 1,024 events share a millisecond,
 * the counter overflows into the next one. Stays below 2^53 until the year 2248.
 */
export type HybridTime = number;

export const hybridTicksPerMs = 1024;

/** Returns the timestamp for a new event: later than `last`, and not before `physicalMs`. */
export function nextHybridTime(last: HybridTime, physicalMs: number): HybridTime {
  return Math.max(last + 1, Math.floor(physicalMs) * hybridTicksPerMs);
}

export function hybridTimeToMs(time: HybridTime): number {
  return Math.floor(time / hybridTicksPerMs);
}
