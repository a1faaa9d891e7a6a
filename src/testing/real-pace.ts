/** Slows virtual time down, so that work outside the simulation does not miss virtual deadlines. */
import { LatticeError } from "../model/error.ts";
import { setTimeout } from "../platform/node/unfaked.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";

const sliceMs = 10;
const nextLimitMs = 600_000;

/** The pause after a slice. Concurrent runs share it, or their paces would add up. */
let pause: Promise<unknown> | undefined;

/** Runs the simulation no faster than real time, until `condition` holds. */
export async function runAtRealPace(time: VirtualTime, condition: () => boolean): Promise<void> {
  while ((await time.run({ condition, untilAt: time.now + sliceMs })) !== "condition") {
    await (pause ??= new Promise((resolve) => setTimeout(resolve, sliceMs)));
    pause = undefined;
  }
}

/**
 * Runs the simulation until a stream's `next` value is there, in real time while `isSlow` holds.
 * @throws LatticeError `failed_precondition` after ten virtual minutes
 */
export async function pacedNext<T>(
  time: VirtualTime,
  next: Promise<T>,
  isSlow: () => boolean,
): Promise<T> {
  const progress = { isSettled: false };
  void Promise.allSettled([next]).then(() => (progress.isSettled = true));
  const untilAt = time.now + nextLimitMs;
  const isOver = (): boolean => progress.isSettled || time.now >= untilAt;
  while (!isOver()) {
    if (isSlow()) await runAtRealPace(time, () => isOver() || !isSlow());
    else if ((await time.run({ untilAt, condition: () => isOver() || isSlow() })) === "idle") break;
  }
  if (progress.isSettled) return next;
  const message = `seed ${time.seed}: a promise has not settled in ${nextLimitMs} virtual ms`;
  throw new LatticeError("failed_precondition", message);
}
