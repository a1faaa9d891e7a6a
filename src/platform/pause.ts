import type { Timers } from "./platform.ts";

/** Resolves after `delayMs`, or as soon as the signal is aborted. */
export function pause(
  timers: Pick<Timers, "after">,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = timers.after(delayMs, end);
    signal?.addEventListener("abort", end);
    if (signal?.aborted === true) end();
  });
}

/** Resolves once pending I/O has been handled, so that long work does not block the event loop. */
export function letOthersRun({ timers }: { readonly timers: Timers }): Promise<void> {
  return new Promise((resolve) => {
    timers.afterPoll(resolve);
  });
}

/** Takes steps to their end, and awaits `between` after each. */
export async function withPauses<T>(steps: Generator<void, T>, between: () => unknown): Promise<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    await between();
  }
}
