/**
 * Writer ids, which identify the source of a sequence of commits. A primary's term has an even id
 * and a fork an odd one, because state treats them differently ("Retirement" in `state/README.md`).
 * Otherwise ids are uniformly distributed in 1 … 2^53 − 1, so that no two writers share one.
 */
import type { WriterId } from "./ids.ts";
import { randomBelow, type Random } from "./random.ts";

const halfRange = 2 ** 52;

export function termWriter(random: Random): WriterId {
  return 2 * (1 + randomBelow(random, halfRange - 1));
}

export function forkWriter(random: Random): WriterId {
  return 1 + 2 * randomBelow(random, halfRange);
}

/**
 * Whether a writer id belongs to a primary's term rather than a fork. The commits of terms are all
 * in the partition's stream, in order.
 */
export function isTermWriter(writer: WriterId): boolean {
  return writer % 2 === 0;
}
