import { murmur3 } from "./murmur3.ts";

const highSeed = 0x9747b28c;
const lowSeed = 0;

/**
 * A 53-bit hash for digests and table ids, the widest that fits in a number, made of two runs of
 * murmur3 with different seeds. The chance that two different inputs have the same hash is 1 in 9 ·
 * 10^15. Not safe against deliberate collisions.
 */
export function hash53(input: string | Uint8Array): number {
  return (murmur3(input, highSeed) & 0x1fffff) * 2 ** 32 + murmur3(input, lowSeed);
}
