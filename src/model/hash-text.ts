const fnvOffset = 0x811c9dc5;
const fnvPrime = 0x01000193;

/**
 * Hashes a string with 32-bit FNV-1a (Fowler, Noll, Vo), followed by murmur3's finalizer, because
 * sums of plain FNV hashes of similar strings are not independent. All nodes must compute the same
 * hash.
 */
export function hashText(text: string): number {
  let state = fnvOffset;
  for (let index = 0; index < text.length; index++) {
    state = Math.imul(state ^ text.charCodeAt(index), fnvPrime);
  }
  state = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
  state = Math.imul(state ^ (state >>> 13), 0xc2b2ae35);
  return (state ^ (state >>> 16)) >>> 0;
}
