/**
 * A test file's name decides which command runs it:
 *
 * - `NAME.test.ts` is a quick unit test, for `npm test`.
 * - `NAME.slow.test.ts` is a unit test that takes too long for that. `npm run test:system` runs it.
 * - `NAME.system.test.ts` starts processes or a browser. `npm run test:system` runs it too.
 * - `NAME.verify.test.ts` runs only in `npm run verify`, which also runs all others at their full size.
 */
export const tiers = ["quick", "system", "verify"] as const;
export type Tier = (typeof tiers)[number];

/** Set for the tests of `verify`, which then run more seeds, and the controls of proofs. */
export const thoroughVariable = "LATTICEWORK_TEST_THOROUGH";

export function isInTier(file: string, tier: Tier): boolean {
  return tier === "verify" || tier === firstTierOf(file);
}

/** In whichever tier they run, unit tests share processes, and do without the tracking of promises. */
export function isUnitTest(file: string): boolean {
  return !/\.(?:system|verify)\.test\.ts$/.test(file);
}

function firstTierOf(file: string): Tier {
  if (file.endsWith(".verify.test.ts")) return "verify";
  return /\.(?:slow|system)\.test\.ts$/.test(file) ? "system" : "quick";
}
