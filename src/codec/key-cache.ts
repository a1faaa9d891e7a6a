/**
 * Caches the property names of decoded objects, which repeat from call to call: a lookup costs a
 * third as much as building and hashing a new string. The cache has a fixed number of slots, each
 * holding the last key that hashed to it, so hostile keys can make it useless, but never large.
 * Only ASCII keys of moderate length are kept.
 */
import { decodeUtf8 } from "./utf8.ts";

const slotCount = 4_096;
const keyBytesMax = 32;

export class KeyCache {
  readonly #keys: string[] = new Array<string>(slotCount).fill("");

  /**
   * Decodes `bytes[start, end)` as UTF-8, reusing a cached string if possible. The range must be
   * within bounds.
   */
  decode(bytes: Uint8Array, start: number, end: number): string {
    const length = end - start;
    if (length === 0 || length > keyBytesMax) return decodeUtf8(bytes, start, end);
    let slot = 0;
    for (let at = start; at < end; at += 1) slot = (slot * 31 + bytes[at]!) & (slotCount - 1);
    const known = this.#keys[slot]!;
    if (known.length === length && sameAscii(known, bytes, start)) return known;
    const key = decodeUtf8(bytes, start, end);
    // As many characters as bytes means ASCII, the only text for which the comparison above is
    // correct.
    if (key.length === length) this.#keys[slot] = key;
    return key;
  }
}

function sameAscii(text: string, bytes: Uint8Array, start: number): boolean {
  for (let index = 0; index < text.length; index += 1) {
    if (text.charCodeAt(index) !== bytes[start + index]) return false;
  }
  return true;
}
