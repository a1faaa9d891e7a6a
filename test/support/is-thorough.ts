import { thoroughVariable } from "../../scripts/testing/tiers.ts";

/** This is `npm run verify`, which nobody waits for: seeded tests run many more seeds. */
export const isThorough = process.env[thoroughVariable] === "true";

/**
 * How many random cases a slow test runs: all in `npm run verify`, otherwise a quarter. Its file must
 * be in both tiers (`scripts/testing/tiers.ts`).
 */
export function caseCount(all: number): number {
  return isThorough ? all : Math.ceil(all / 4);
}
