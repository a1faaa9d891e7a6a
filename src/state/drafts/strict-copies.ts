/**
 * Tracks the copies that the handler of a strict function reads from its state. A change to any of
 * them, at any depth, counts as unsaved unless a later write covers that part.
 */
import { sameValue } from "../../codec/same-value.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import { checkValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { canonicalKey } from "../crdt/canonical-key.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import {
  anyItem,
  Copy,
  type CopyPlace,
  type CopyTracker,
  type Steps,
  type UnsavedChange,
} from "./copies.ts";

/**
 * How many bytes of copies a turn keeps although the same value has been read again. Beyond this,
 * it keeps only the latest copy of each value, so that a loop of reads cannot fill the memory.
 */
const olderBytesMax = 16 * 1024 * 1024;

/** A copy, and where and when the handler has read it. */
export class Reading {
  readonly copy: Copy;
  readonly place: CopyPlace;
  readonly steps: Steps;
  /** How many writes preceded the read. */
  readonly writeCount: number;

  constructor(copy: Copy, place: CopyPlace, steps: Steps, writeCount: number) {
    this.copy = copy;
    this.place = place;
    this.steps = steps;
    this.writeCount = writeCount;
  }
}

/** The last write to one path of the state, and those to the paths below it. */
export class Writes {
  /** The write's number in its turn, from 1; 0 if only paths below were written. */
  number = 0;
  /** The object that the handler passed, and its content at that time. */
  given: unknown = undefined;
  stored: Value | undefined = undefined;
  below: Map<string | number, Writes> | undefined = undefined;
}

export class StrictCopies implements CopyTracker {
  readonly #latest = new Map<CopyPlace, Map<string | undefined, Reading>>();
  readonly #older: Reading[] = [];
  #olderBytes = 0;
  readonly #writes = new Writes();
  #writeCount = 0;

  ofStored(place: CopyPlace, key: string | undefined, original: Value, read: Copy["read"]): Value {
    const earlier = this.#latest.get(place)?.get(key)?.copy;
    if (earlier?.original === original) return earlier.value;
    return this.#track(place, key, key === undefined ? [] : [key], new Copy(original, read, true));
  }

  ofComposed(place: CopyPlace, steps: Steps, original: Value, read: Copy["read"]): Value {
    return this.#track(place, JSON.stringify(steps), steps, new Copy(original, read, false));
  }

  ofRecord(place: CopyPlace, fields: Value, read: Copy["read"]): Value {
    return this.#track(place, undefined, [], new Copy(fields, read, false));
  }

  noteWrite(path: Steps, given?: unknown, stored?: Value): void {
    let writes = this.#writes;
    for (const step of path) {
      const below = (writes.below ??= new Map<string | number, Writes>());
      if (!below.has(step)) below.set(step, new Writes());
      writes = below.get(step)!;
    }
    writes.number = ++this.#writeCount;
    writes.given = given;
    writes.stored = stored;
    writes.below = undefined;
  }

  unsaved(): readonly UnsavedChange[] {
    let lost = this.#older.find((reading) => this.#isUnsaved(reading));
    for (const readings of this.#latest.values())
      for (const reading of readings.values())
        lost ??= this.#isUnsaved(reading) ? reading : undefined;
    return lost === undefined ? [] : [{ place: lost.place, isRefused: true }];
  }

  #track(place: CopyPlace, key: string | undefined, steps: Steps, copy: Copy): Value {
    let readings = this.#latest.get(place);
    if (readings === undefined)
      this.#latest.set(place, (readings = new Map<typeof key, Reading>()));
    const earlier = readings.get(key);
    if (earlier === undefined || this.#release(earlier))
      readings.set(key, new Reading(copy, place, steps, this.#writeCount));
    return copy.value;
  }

  /** Lets a reading give way to a later one of the same value. Returns false if it must stay. */
  #release(reading: Reading): boolean {
    if (this.#olderBytes > olderBytesMax) return !this.#isUnsaved(reading);
    const { original, value, isStored } = reading.copy;
    // Edits of a list or document are recognized by their effect, which a later edit may undo.
    const isSaved = !isStored && !sameValue(original, value) && !this.#isUnsaved(reading);
    if (isSaved && reading.place.kind.kind !== "record") return true;
    this.#olderBytes += valueBytes(original);
    this.#older.push(reading);
    return true;
  }

  #isUnsaved({ copy, place, steps, writeCount }: Reading): boolean {
    const { original, value, isStored, read } = copy;
    if (sameValue(original, value)) return false;
    let writes: Writes | undefined = this.#writes;
    for (const step of [...place.path, ...steps]) {
      // After a deletion from a list, the item that was read may be gone, or anywhere else.
      const isMoved = typeof step === "number" && follows(writes?.below?.get(anyItem), writeCount);
      if (isMoved || follows(writes, writeCount)) return false;
      writes = writes?.below?.get(step);
    }
    if (isStored && !follows(writes, writeCount)) return read() === original;
    return isLost(original, value, read(), writes, writeCount);
  }
}

/** Whether there was a write, and it came after the first `writeCount` of its turn. */
function follows(writes: Writes | undefined, writeCount: number): boolean {
  return writes !== undefined && writes.number > writeCount;
}

/**
 * Whether some change from `original` to `copy` has not reached `current`, which the state holds now.
 * @param writes the writes to this part, of which the first `writeCount` of the turn preceded the read
 */
function isLost(
  original: Value | undefined,
  copy: unknown,
  current: Value | undefined,
  writes: Writes | undefined,
  writeCount: number,
): boolean {
  if (isSame(original, copy)) return false;
  if (follows(writes, writeCount)) {
    // The write has saved the copy, unless it stored this very object, which was then changed again.
    const { given, stored, number } = writes!;
    return given === copy && isLost(stored, asValue(copy), current, writes, number);
  }
  if (isPlainObject(original) && isPlainObject(copy) && isPlainObject(current)) {
    return Object.keys({ ...original, ...copy }).some((name) => {
      const [before, changed, now] = [original, copy, current].map((one) => ownOf(one, name));
      return isLost(before, changed, now, writes?.below?.get(name), writeCount);
    });
  }
  if (isSame(original, current)) return true;
  const areLists = Array.isArray(original) && Array.isArray(copy) && Array.isArray(current);
  return areLists && isLostFromList(original, copy, current);
}

/**
 * Judges a copy of a list that the handler has also edited. Edits shift positions, so this counts
 * items: what the copy has lost, the list must have lost, and if only the copy has grown, that is lost.
 */
function isLostFromList(
  original: readonly Value[],
  copy: readonly unknown[],
  current: readonly Value[],
): boolean {
  const items = asValue(copy) as readonly Value[] | undefined;
  if (items === undefined) return true;
  const gone = surplus(original, items);
  if (gone.size === 0)
    return items.length > original.length && surplus(current, original).size === 0;
  const deleted = surplus(original, current);
  return [...gone].some((item) => !deleted.has(item));
}

/** The canonical keys of the items that occur more often in `items` than in `others`. */
function surplus(items: readonly Value[], others: readonly Value[]): Set<string> {
  const counts = new Map<string, number>();
  for (const key of items.map(canonicalKey)) counts.set(key, (counts.get(key) ?? 0) + 1);
  for (const key of others.map(canonicalKey)) counts.set(key, (counts.get(key) ?? 0) - 1);
  return new Set([...counts].filter(([, count]) => count > 0).map(([key]) => key));
}

/** What would be stored of a changed copy; `undefined` if it could not be stored. */
function asValue(copy: unknown): Value | undefined {
  try {
    return checkValue(copy, "copy");
  } catch {
    return undefined;
  }
}

function isSame(value: Value | undefined, other: unknown): boolean {
  return value === undefined ? other === undefined : sameValue(value, other);
}

function ownOf(object: object, name: string): Value | undefined {
  return Object.hasOwn(object, name)
    ? (object as Readonly<Record<string, Value>>)[name]
    : undefined;
}
