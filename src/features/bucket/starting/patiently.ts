/** Waits for a store that is unreachable, for work that cannot go on without it. */
import { equalJitterMs, type BackOff } from "../../../model/back-off.ts";
import { LatticeError } from "../../../model/error.ts";
import { pause } from "../../../platform/pause.ts";
import type { Platform } from "../../../platform/platform.ts";
import { isTransient } from "../archive.ts";

export const retryBackOff: BackOff = { baseMs: 1_000, maxMs: 30_000 };

/**
 * Repeats `work` while it fails as `unavailable`, and logs each failure.
 * @throws any other error of `work`; LatticeError `cancelled` once `signal` is aborted
 */
export async function patiently<T>(
  { timers, random, logger }: Pick<Platform, "timers" | "random" | "logger">,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  for (let attempt = 0; !signal.aborted; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (!isTransient(error)) throw error;
      if (!isAborted(signal)) logger.warn(`waiting for the bucket: ${error.message}`);
    }
    await pause(timers, equalJitterMs(retryBackOff, attempt, random), signal);
  }
  throw stoppedEarly();
}

function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

export function stoppedEarly(): LatticeError {
  return new LatticeError("cancelled", "stopped before it was ready");
}
