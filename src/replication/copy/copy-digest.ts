/** Sums by which copies are compared: equal for equal entities, in whatever order they are held. */
import { hashText } from "../../model/hash-text.ts";
import type { EntityName } from "../../model/ids.ts";

/** An entity's contribution to a copy's checksum. The entity's name is hashed into it. */
export function digestPart(name: EntityName, digest: number): number {
  const sum = hashText(name) * 2_097_151 + digest;
  // `%` is slow on such large numbers, and the sum is below twice the modulus.
  return sum < Number.MAX_SAFE_INTEGER ? sum : sum - Number.MAX_SAFE_INTEGER;
}

/** Sum modulo 2^53 − 1 that never leaves the exact integers: rounding would depend on the order. */
export function addModulo(a: number, b: number): number {
  const room = Number.MAX_SAFE_INTEGER - a;
  return b < room ? a + b : b - room;
}

/** Subtracts `b` from `sum` modulo 2^53 − 1, undoing `addModulo`. */
export function withoutModulo(sum: number, b: number): number {
  return addModulo(sum, Number.MAX_SAFE_INTEGER - b);
}
