/** Bounds a wait that the waiter can do without. */
import type { Timers } from "../../../platform/platform.ts";

/** Resolves like the promise, or with `undefined` if that fails or takes longer than `waitMs`. */
export function within<T>(
  timers: Pick<Timers, "after">,
  waitMs: number,
  promise: Promise<T>,
): Promise<T | undefined> {
  return new Promise((resolve) => {
    const end = (value?: T): void => {
      timer.cancel();
      resolve(value);
    };
    const timer = timers.after(waitMs, () => end());
    promise.then(end, () => end());
  });
}
