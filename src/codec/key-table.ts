/**
 * Looks up values by the bytes of a key in a frame. Otherwise every call would have to create a
 * string, hash it and discard it.
 *
 *     #index   hash ─▶ place + 1, or 0           open addressing, at most half full
 *     #words   owner, length | key bytes         8 words a place: half a line of a processor's cache
 *     #entries key, value                        2 references a place
 *
 * Places are assigned in order, so that those in use are close together however large the index is:
 * with ten thousand keys, the cost of a lookup is memory access. Only ASCII keys of at most 28
 * bytes are kept, and not those with too many collisions, so that deliberately colliding keys are
 * slow themselves but do not slow down others.
 */
import { finish } from "./murmur3.ts";

const wordsPerPlace = 8;
export const tableKeyBytesMax = (wordsPerPlace - 1) * 4;
const probesMax = 32;
/**
 * The maximum number of function names (owners) in the key table. It is limited because a
 * function's id is packed into one 32-bit word with the key's length.
 */
const ownersMax = 0xffff;
const firstPlaces = 64;
/** The result of looking up a key that is not in the table. */
export const noSlot = -1;

export class KeyTable<T> {
  #index = new Int32Array(firstPlaces * 2);
  #words = new Int32Array(firstPlaces * wordsPerPlace);
  #entries: (string | T)[] = [];
  #count = 0;
  /** The slot number of the first entry. `clear` raises it, so slot numbers are never reused. */
  #firstSlot = 0;
  /** A scratch buffer for the key being looked up or added, in the layout of the stored keys. */
  readonly #wanted = new Int32Array(wordsPerPlace);
  readonly #owners = new Map<string, number>();
  #lastOwner = "";
  #lastOwnerId = -1;

  /**
   * Looks up the key in `bytes[start, end)`. Returns its slot number, or `noSlot` if it is not in
   * the table.
   * @param owner name of the function that the key belongs to
   */
  find(owner: string, bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    const ownerId = this.#idOf(owner);
    if (length > tableKeyBytesMax || ownerId < 0) return noSlot;
    const wanted = this.#wanted;
    const head = (ownerId << 8) | length;
    wanted[0] = head;
    let count = 1;
    let hash = mix(0, head);
    let at = start;
    for (; at + 4 <= end; at += 4) {
      const low = bytes[at]! | (bytes[at + 1]! << 8);
      const word = low | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
      wanted[count] = word;
      count += 1;
      hash = mix(hash, word);
    }
    if (at < end) {
      let word = 0;
      for (let last = end - 1; last >= at; last -= 1) word = (word << 8) | bytes[last]!;
      wanted[count] = word;
      count += 1;
      hash = mix(hash, word);
    }
    const place = this.#placeOf(hash, count);
    return place < 0 ? noSlot : this.#firstSlot + place;
  }

  /** The key in a slot that `find` has just returned: always the same string object. */
  keyAt(slot: number): string {
    return this.#entries[(slot - this.#firstSlot) * 2] as string;
  }

  /** The value of a slot; `undefined` if the table was cleared since. */
  at(slot: number): T | undefined {
    const place = slot - this.#firstSlot;
    return place < 0 || place >= this.#count ? undefined : (this.#entries[place * 2 + 1] as T);
  }

  /**
   * Adds a value for a new key. Long, non-ASCII and heavily colliding keys are silently skipped.
   */
  put(owner: string, key: string, value: T): void {
    const ownerId = this.#newIdOf(owner);
    if (key.length > tableKeyBytesMax || ownerId < 0) return;
    const words = this.#wanted.fill(0);
    words[0] = (ownerId << 8) | key.length;
    for (let at = 0; at < key.length; at += 1) {
      const code = key.charCodeAt(at);
      if (code > 0x7f) return;
      words[1 + (at >> 2)]! |= code << ((at & 3) * 8);
    }
    if (this.#count * wordsPerPlace === this.#words.length) this.#grow();
    if (!this.#enter(words, 0, this.#count)) return;
    this.#words.set(words, this.#count * wordsPerPlace);
    this.#entries.push(key, value);
    this.#count += 1;
  }

  clear(): void {
    this.#firstSlot += this.#count;
    this.#count = 0;
    this.#entries = [];
    this.#index.fill(0);
    this.#owners.clear();
    this.#lastOwnerId = -1;
  }

  #idOf(owner: string): number {
    if (owner === this.#lastOwner) return this.#lastOwnerId;
    this.#lastOwner = owner;
    this.#lastOwnerId = this.#owners.get(owner) ?? -1;
    return this.#lastOwnerId;
  }

  #newIdOf(owner: string): number {
    const known = this.#idOf(owner);
    if (known >= 0 || this.#owners.size >= ownersMax) return known;
    this.#lastOwnerId = this.#owners.size;
    this.#owners.set(owner, this.#lastOwnerId);
    return this.#lastOwnerId;
  }

  /**
   * Looks up the key held in the first `count` words of the scratch buffer `#wanted`. Returns its
   * entry number, or −1 if it is not in the table.
   */
  #placeOf(hash: number, count: number): number {
    const index = this.#index;
    const words = this.#words;
    const wanted = this.#wanted;
    const mask = index.length - 1;
    let at = finish(hash, 0) & mask;
    for (let probe = 0; probe < probesMax; probe += 1) {
      const place = index[at]! - 1;
      if (place < 0) return -1;
      const from = place * wordsPerPlace;
      let same = 0;
      while (same < count && words[from + same] === wanted[same]) same += 1;
      if (same === count) return place;
      at = (at + 1) & mask;
    }
    return -1;
  }

  /**
   * Adds entry number `place`, whose key begins at `words[from]`, to the hash index. Returns false
   * if there are too many collisions.
   */
  #enter(words: Int32Array, from: number, place: number): boolean {
    const count = 1 + (((words[from]! & 0xff) + 3) >> 2);
    let hash = 0;
    for (let index = 0; index < count; index += 1) hash = mix(hash, words[from + index]!);
    const mask = this.#index.length - 1;
    let at = finish(hash, 0) & mask;
    for (let probe = 0; probe < probesMax; probe += 1) {
      if (this.#index[at] === 0) {
        this.#index[at] = place + 1;
        return true;
      }
      at = (at + 1) & mask;
    }
    return false;
  }

  #grow(): void {
    const words = this.#words;
    this.#words = new Int32Array(words.length * 2);
    this.#words.set(words);
    this.#index = new Int32Array(this.#index.length * 2);
    for (let place = 0; place < this.#count; place += 1) {
      // A key that does not fit in the new index is just not found any more.
      this.#enter(words, place * wordsPerPlace, place);
    }
  }
}

/** Mixes a 32-bit word into a hash: one step of FNV-1a, applied to a word instead of a byte. */
function mix(hash: number, word: number): number {
  return Math.imul(hash ^ word, 0x01000193);
}
