/**
 * Decides when to sweep, and by which time. A leap of the wall clock may be a long stop, a
 * suspension or a mistake. Deleting cannot be undone, so a leap counts only once it has lasted.
 */
import { keptRangeOf, type Head } from "../format/head.ts";

const sweepMsMax = 3_600_000;
const dayMs = 86_400_000;

interface SweepTime {
  /** The time from which to count back what is kept. It leaves out a leap. */
  readonly trustedAt: number;
  /** The head's new `sweptAt`. After a leap it is in the future, which postpones the next sweep. */
  readonly sweptAt: number;
}

/** Returns `undefined` if no sweep is due. @param now the time on the wall clock */
export function sweepTimeOf(
  head: Head,
  { keepMs, everyMs }: Record<"keepMs" | "everyMs", number>,
  now: number,
): SweepTime | undefined {
  const lastAt = head.sweptAt || keptRangeOf(head).oldestAt;
  const intervalMs = sweepIntervalOf(keepMs);
  const waitMs = Math.min(dayMs, keepMs);
  if (now < lastAt - waitMs - intervalMs) return { trustedAt: 0, sweptAt: now + waitMs };
  if (now < lastAt + intervalMs) return undefined;
  const hasLeapt = now > lastAt + intervalMs + everyMs + waitMs / 4;
  return hasLeapt ? { trustedAt: lastAt, sweptAt: now + waitMs } : { trustedAt: now, sweptAt: now };
}

export function sweepIntervalOf(keepMs: number): number {
  return Math.min(sweepMsMax, keepMs / 2);
}
