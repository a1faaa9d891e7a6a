/**
 * A map that is cheap to copy. A copy made by `fork` shares a base map with the original and keeps
 * its own changes in an overlay. When the overlay exceeds about the square root of the base's size,
 * the copy builds its own base. So n writes, each to a new copy, cost n · √size rather than n ·
 * size.
 *
 * Iterates like a `Map`, but keys that are new in a copy come last until it has its own base.
 */
export class LayeredMap<V extends object> {
  #base: Map<string, V>;
  /**
   * This map's changes on top of a shared base map, with deleted keys mapped to `undefined`. Absent
   * if the base is not shared.
   */
  #changes: Map<string, V | undefined> | undefined;
  #size: number;
  #changeCount = 0;

  /** Creates a map that takes ownership of `base`. */
  constructor(base = new Map<string, V>()) {
    this.#base = base;
    this.#size = base.size;
  }

  get size(): number {
    return this.#size;
  }

  /** The number of modifications to this map, by which caches detect that they are stale. */
  get changeCount(): number {
    return this.#changeCount;
  }

  /** Returns a cheap, writable copy. The original map must not be modified afterwards. */
  fork(): LayeredMap<V> {
    const fork = new LayeredMap(this.#base);
    fork.#size = this.#size;
    fork.#changes = new Map(this.#changes);
    return fork;
  }

  get(key: string): V | undefined {
    const changes = this.#changes;
    if (changes === undefined || changes.size === 0) return this.#base.get(key);
    const changed = changes.get(key);
    return changed === undefined && !changes.has(key) ? this.#base.get(key) : changed;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  set(key: string, value: V): void {
    this.#changeCount += 1;
    if (this.#changes === undefined) {
      this.#size = this.#base.set(key, value).size;
      return;
    }
    if (!this.has(key)) this.#size += 1;
    this.#change(this.#changes, key, value);
  }

  delete(key: string): void {
    if (!this.has(key)) return;
    this.#size -= 1;
    this.#changeCount += 1;
    if (this.#changes === undefined) this.#base.delete(key);
    else this.#change(this.#changes, key, undefined);
  }

  entries(): IterableIterator<[string, V]> {
    return this.#changes === undefined ? this.#base.entries() : this.#entriesWith(this.#changes);
  }

  /**
   * Passes on the maps' own entries where it can. V8 may come to allocate an array literal in the old
   * generation, which would make every later walk several times as slow.
   */
  *#entriesWith(changes: Map<string, V | undefined>): IterableIterator<[string, V]> {
    for (const entry of this.#base) {
      const key = entry[0];
      const changed = changes.get(key);
      if (changed !== undefined) yield [key, changed];
      else if (!changes.has(key)) yield entry;
    }
    for (const [key, value] of changes) {
      if (value !== undefined && !this.#base.has(key)) yield [key, value];
    }
  }

  keys(): IterableIterator<string> {
    return this.#changes === undefined ? this.#base.keys() : this.#keysWith(this.#changes);
  }

  *#keysWith(changes: Map<string, V | undefined>): IterableIterator<string> {
    for (const [key] of this.#entriesWith(changes)) yield key;
  }

  *values(): IterableIterator<V> {
    for (const [, value] of this.entries()) yield value;
  }

  [Symbol.iterator](): IterableIterator<[string, V]> {
    return this.entries();
  }

  #change(changes: Map<string, V | undefined>, key: string, value: V | undefined): void {
    changes.set(key, value);
    if (changes.size <= changesMin + Math.sqrt(this.#base.size)) return;
    this.#base = new Map(this.entries());
    this.#changes = undefined;
  }
}

/**
 * A copy of a layered map can collect at least this many changes on top of the shared base map
 * before it builds a base of its own.
 */
const changesMin = 8;
