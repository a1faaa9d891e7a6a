import { finish, mix, murmur3, scramble } from "./murmur3.ts";
import { textEncoder } from "./utf8.ts";

const highSeed = 0x9747b28c;
const lowSeed = 0;

/**
 * A 53-bit hash for digests and table ids, the widest that fits in a number, made of two runs of
 * murmur3 with different seeds. The chance that two different inputs have the same hash is 1 in 9 ·
 * 10^15. Not safe against deliberate collisions.
 */
export function hash53(input: string | Uint8Array): number {
  if (typeof input !== "string") return joined(murmur3(input, highSeed), murmur3(input, lowSeed));
  // Both runs in one pass: a node that starts hashes the name of every key.
  const { length } = input;
  let high = highSeed | 0;
  let low = lowSeed;
  let block = 0;
  for (let at = 0; at < length; at += 1) {
    const unit = input.charCodeAt(at);
    if (unit > 0x7f) return hash53(textEncoder.encode(input));
    block |= unit << (8 * (at & 3));
    if ((at & 3) < 3) continue;
    high = mix(high, block);
    low = mix(low, block);
    block = 0;
  }
  const tail = scramble(block);
  return joined(finish(high ^ tail, length), finish(low ^ tail, length));
}

function joined(high: number, low: number): number {
  return (high & 0x1fffff) * 2 ** 32 + low;
}
