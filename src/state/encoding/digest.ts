/**
 * Digests of entities: which commits an entity holds and in which generation, as one 53-bit number.
 * Two copies with equal digests hold the same commits, deletes included, and so the same state.
 */
import { hash53 } from "../../codec/hash53.ts";
import { finish, scramble, stir } from "../../codec/murmur3.ts";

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
  const numbers = [incarnation, ...pairs];
  if (past > 0) numbers.push(past);
  for (let index = 0; index < numbers.length; index += 1) {
    // Each number takes one murmur3 round for its low bits, and one for its high bits.
    const lowBits = scramble(numbers[index]! >>> 0);
    const highBits = scramble(Math.floor(numbers[index]! / low32));
    high = stir(stir(high, lowBits), highBits);
    low = stir(stir(low ^ (index === 0 ? 0x5bd1e995 : high), lowBits), highBits);
  }
  return (finish(high, 0) & 0x1fffff) * low32 + finish(low, 0);
}
