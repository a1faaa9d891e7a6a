/**
 * A map for entries that live only as long as a call. Under such churn, a `Map` is rebuilt every
 * few hundred calls, and its old tables keep finished calls alive until the next full garbage
 * collection.
 *
 * This is a hash table with linear probing and backward-shift deletion. Values have no defined
 * order.
 */
import { hashText } from "../model/hash-text.ts";

const placesMin = 8;
/** A hash table that becomes empty shrinks if it has more slots than this. */
const idlePlacesMax = 4_096;

export class TransientMap<K extends string | number, V> {
  #keys: (K | undefined)[] = new Array<undefined>(placesMin).fill(undefined);
  #values: (V | undefined)[] = new Array<undefined>(placesMin).fill(undefined);
  /** The hash of each key, so that probing and shifting need not read the keys. */
  #hashes = new Int32Array(placesMin);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#placeOf(key, hashOf(key))];
  }

  set(key: K, value: V): void {
    const hash = hashOf(key);
    const place = this.#placeOf(key, hash);
    this.#hashes[place] = hash;
    if (this.#values[place] === undefined) this.#size += 1;
    this.#keys[place] = key;
    this.#values[place] = value;
    if (this.#size * 2 > this.#keys.length) this.#moveTo(this.#keys.length * 2);
  }

  delete(key: K): void {
    const place = this.#placeOf(key, hashOf(key));
    if (this.#values[place] === undefined) return;
    this.#size -= 1;
    this.#closeGap(place);
    if (this.#size === 0 && this.#keys.length > idlePlacesMax) this.#moveTo(placesMin);
  }

  values(): V[] {
    return this.#values.filter((value) => value !== undefined);
  }

  /** The index of the slot that holds `key`, or of the free slot where it would be inserted. */
  #placeOf(key: K, hash: number): number {
    const mask = this.#keys.length - 1;
    let place = hash & mask;
    while (this.#values[place] !== undefined) {
      if (this.#hashes[place] === hash && this.#keys[place] === key) break;
      place = (place + 1) & mask;
    }
    return place;
  }

  /** Shifts entries back into an emptied slot, so that linear probing still finds them. */
  #closeGap(gap: number): void {
    const mask = this.#keys.length - 1;
    let place = gap;
    for (;;) {
      place = (place + 1) & mask;
      const value = this.#values[place];
      if (value === undefined) break;
      const hash = this.#hashes[place]!;
      const isFoundBehind = ((place - hash) & mask) < ((place - gap) & mask);
      if (isFoundBehind) continue;
      this.#hashes[gap] = hash;
      this.#keys[gap] = this.#keys[place];
      this.#values[gap] = value;
      gap = place;
    }
    this.#keys[gap] = undefined;
    this.#values[gap] = undefined;
  }

  #moveTo(places: number): void {
    const [keys, values, hashes] = [this.#keys, this.#values, this.#hashes];
    this.#hashes = new Int32Array(places);
    this.#keys = new Array<undefined>(places).fill(undefined);
    this.#values = new Array<undefined>(places).fill(undefined);
    for (const [at, value] of values.entries()) {
      if (value === undefined) continue;
      const place = this.#placeOf(keys[at]!, hashes[at]!);
      this.#hashes[place] = hashes[at]!;
      this.#keys[place] = keys[at];
      this.#values[place] = value;
    }
  }
}

/** The last string that was hashed, and its hash. A call looks up the same name in several maps in a row. */
const last = { text: "", hash: hashText("") | 0 };

/**
 * Hashes a key. Consecutive numbers do not collide, and leave gaps between them: a removal scans
 * the entries up to the next gap.
 */
function hashOf(key: string | number): number {
  if (typeof key === "number") return Math.imul(key, 3);
  if (key !== last.text) {
    last.text = key;
    last.hash = hashText(key) | 0;
  }
  return last.hash;
}
