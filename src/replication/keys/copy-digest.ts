/**
 * Checksums for comparing copies of a partition. Equal entities give equal checksums, in any order.
 */
import { hashText } from "../../model/hash-text.ts";
import type { EntityName } from "../../model/ids.ts";

/** An entity's contribution to a copy's checksum. The entity's name is hashed into it. */
export function digestPart(name: EntityName, digest: number): number {
  const sum = hashText(name) * 2_097_151 + digest;
  // `%` is slow on such large numbers, and the sum is below twice the modulus.
  return sum < Number.MAX_SAFE_INTEGER ? sum : sum - Number.MAX_SAFE_INTEGER;
}

/**
 * Adds modulo 2^53 − 1 without exceeding the safe integers, because rounding would make a sum
 * depend on the order of its terms.
 */
export function addModulo(a: number, b: number): number {
  const room = Number.MAX_SAFE_INTEGER - a;
  return b < room ? a + b : b - room;
}

/** Subtracts `b` from `sum` modulo 2^53 − 1, undoing `addModulo`. */
export function withoutModulo(sum: number, b: number): number {
  return addModulo(sum, Number.MAX_SAFE_INTEGER - b);
}
