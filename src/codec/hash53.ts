import { murmur3, murmur3Twice } from "./murmur3.ts";

const highSeed = 0x9747b28c;
const lowSeed = 0;

/**
 * A 53-bit hash for digests and table ids, the widest that fits in a number, made of two runs of
 * murmur3 with different seeds. The chance that two different inputs have the same hash is 1 in 9 ·
 * 10^15. Not safe against deliberate collisions.
 */
export function hash53(input: string | Uint8Array): number {
  if (typeof input === "string") return joined(murmur3(input, highSeed), murmur3(input, lowSeed));
  const both = murmur3Twice(input, highSeed, lowSeed);
  return joined(both[0], both[1]);
}

function joined(high: number, low: number): number {
  return (high & 0x1fffff) * 2 ** 32 + low;
}
