/**
 * A map that usually gets one entry, such as the changes that one turn makes to a field. That entry
 * is kept in fields, because making a `Map` and hashing a new string cost more than the rest of a write.
 * It iterates like a `Map`, also while it is changed.
 */
export class LeanMap<K, V extends object> {
  #firstKey: K | undefined = undefined;
  #first: V | undefined = undefined;
  #rest: Map<K, V> | undefined = undefined;

  get(key: K): V | undefined {
    return this.#isFirst(key) ? this.#first : this.#rest?.get(key);
  }

  set(key: K, value: V): void {
    const isUnused = this.#first === undefined && this.#rest === undefined;
    if (isUnused || this.#isFirst(key)) {
      this.#firstKey = key;
      this.#first = value;
    } else (this.#rest ??= new Map<K, V>()).set(key, value);
  }

  delete(key: K): void {
    // Later entries must come after all others, and so never take the place of the first.
    (this.#rest ??= new Map<K, V>()).delete(key);
    if (this.#isFirst(key)) this.#first = undefined;
  }

  /** Visits the entries in order, which is faster than iterating over them. */
  forEach(visit: (value: V, key: K) => void): void {
    if (this.#first !== undefined) visit(this.#first, this.#firstKey!);
    this.#rest?.forEach(visit);
  }

  *[Symbol.iterator](): IterableIterator<[K, V]> {
    if (this.#first !== undefined) yield [this.#firstKey!, this.#first];
    yield* this.#rest ?? [];
  }

  #isFirst(key: K): boolean {
    return this.#first !== undefined && key === this.#firstKey;
  }
}
