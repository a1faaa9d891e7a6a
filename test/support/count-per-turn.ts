import type { TestContext } from "node:test";
import type { Timers } from "../../src/platform/platform.ts";

/** Counts the calls of a method until the test ends: all, and the most in one turn of the event loop. */
export function countPerTurn<T extends object>(
  t: TestContext,
  timers: Pick<Timers, "afterPoll">,
  owner: T,
  method: keyof T & string,
): { readonly all: number; readonly most: number } {
  const counts = { all: 0, most: 0, now: 0 };
  const original = owner[method] as (...given: unknown[]) => unknown;
  Reflect.set(owner, method, function (this: unknown, ...given: unknown[]) {
    if (counts.now++ === 0) timers.afterPoll(() => (counts.now = 0));
    counts.all += 1;
    counts.most = Math.max(counts.most, counts.now);
    return original.apply(this, given);
  });
  t.after(() => Reflect.set(owner, method, original));
  return counts;
}
