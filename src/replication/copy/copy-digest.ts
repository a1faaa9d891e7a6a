/** Sums by which copies are compared: equal for equal entities, in whatever order they are held. */
import { hashText } from "../../model/hash-text.ts";
import type { EntityName } from "../../model/ids.ts";

/** What an entity adds to the sum: with its name, so that swapped contents show. */
export function digestPart(name: EntityName, digest: number): number {
  const sum = hashText(name) * 2_097_151 + digest;
  // `%` on such numbers is a slow call, and this one is below twice the modulus.
  return sum < Number.MAX_SAFE_INTEGER ? sum : sum - Number.MAX_SAFE_INTEGER;
}

/** Sum modulo 2^53 − 1 that never leaves the exact integers: rounding would depend on the order. */
export function addModulo(a: number, b: number): number {
  const room = Number.MAX_SAFE_INTEGER - a;
  return b < room ? a + b : b - room;
}

/** Takes `b` out of such a sum again. */
export function withoutModulo(sum: number, b: number): number {
  return addModulo(sum, Number.MAX_SAFE_INTEGER - b);
}
