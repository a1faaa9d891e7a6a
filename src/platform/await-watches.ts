/** The call option `awaitWatches`, for clients and nodes. */
import { LatticeError } from "../model/error.ts";
import type { AbortListeners } from "./abort-listeners.ts";
import type { Platform } from "./platform.ts";

interface WatchingCaller {
  readonly platform: Pick<Platform, "clock" | "timers">;
  readonly aborts: AbortListeners;
  /** Resolves when the caller's watches include all answered calls, or have given up. */
  readonly syncWatches: () => Promise<unknown>;
}

interface CallLimits {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** After these errors, the caller has given up or has waited long enough. */
const reportedAtOnce: readonly string[] = ["cancelled", "deadline_exceeded", "unavailable"];

/**
 * Delays the outcome of a call that has just begun until the caller's watches have its effect. A
 * failure waits too, because nested calls may have committed. The call's timeout and signal end the
 * wait, and leave the outcome as it is.
 */
export async function awaitWatches<T>(
  { platform: { clock, timers }, aborts, syncWatches }: WatchingCaller,
  call: Promise<T>,
  { timeoutMs, signal }: CallLimits,
): Promise<T> {
  const startedAt = clock.now();
  await call.catch((error: unknown) => {
    if (error instanceof LatticeError && reportedAtOnce.includes(error.code)) throw error;
  });
  if (signal?.aborted === true) return call;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      timer?.cancel();
      stopListening?.();
      resolve();
    };
    const timer =
      timeoutMs === undefined
        ? undefined
        : timers.after(Math.max(0, startedAt + timeoutMs - clock.now()), end);
    const stopListening = signal && aborts.add(signal, end);
    void syncWatches().then(end);
  });
  return call;
}
