/**
 * Digests of entities: which commits an entity holds and in which generation, as one 53-bit number.
 * Two copies with equal digests hold the same commits, deletes included, and so the same state.
 */
import { hash53 } from "../../codec/hash53.ts";
import { finish, mix as step } from "../../codec/murmur3.ts";

const low32 = 2 ** 32;

/**
 * A 53-bit hash of an entity's name, incarnation and version vector.
 * @param pairs flat (writer, sequence) pairs, ascending by writer
 * @param past the digest of the writers that were pruned from the vector; 0 for none
 */
export function entityDigest(
  name: string,
  incarnation: number,
  pairs: readonly number[],
  past = 0,
): number {
  const seed = hash53(name);
  let high = Math.floor(seed / low32);
  let low = seed >>> 0;
  high = mix(high, incarnation);
  low = mix(low ^ 0x5bd1e995, incarnation);
  for (let index = 0; index < pairs.length; index += 1) {
    high = mix(high, pairs[index]!);
    low = mix(low ^ high, pairs[index]!);
  }
  if (past > 0) {
    high = mix(high, past);
    low = mix(low ^ high, past);
  }
  return (finish(high, 0) & 0x1fffff) * low32 + finish(low, 0);
}

/** Mixes a 53-bit number into `hash`, with one murmur3 round each for its low and high bits. */
function mix(hash: number, value: number): number {
  return step(step(hash, value >>> 0), Math.floor(value / low32));
}
