/** Lets a test leave its slow repetitions to `npm run verify`. */
import { test, type TestFn, type TestOptions } from "node:test";
import { thoroughVariable } from "../../scripts/testing/tiers.ts";

/** This is `npm run verify`, which nobody waits for: seeded tests run many more seeds. */
export const isThorough = process.env[thoroughVariable] === "true";

/** How many random cases a slow test runs: all in `npm run verify`, otherwise a quarter. */
export function caseCount(all: number): number {
  return isThorough ? all : Math.ceil(all / 4);
}

/** The variants of a slow test: all in `npm run verify`, otherwise only the first `quickCount`. */
export function variants<const T>(all: readonly T[], quickCount = 1): readonly T[] {
  return isThorough ? all : all.slice(0, quickCount);
}

/** Declares a test only in `npm run verify`. It is for slow repetitions of what other tests show, such as at a limit. */
export function slowTest(name: string, ...rest: [TestFn] | [TestOptions, TestFn]): void {
  if (!isThorough) return;
  if (rest.length === 1) test(name, rest[0]);
  else test(name, ...rest);
}
