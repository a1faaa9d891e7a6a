/**
 * Keeps the stored columns that a schema hides from a handler, when the handler writes back a value
 * that it has read. After a rollback, those are the columns that newer code has added.
 *
 * The columns follow the value, as if the schema were a loose object. For that, a value with hidden
 * columns gets a symbol, which survives a spread. A value without one counts as an update of what the
 * handler has read in its place.
 */
import { sameValue } from "../../codec/same-value.ts";
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import { Misfit, outputOf } from "../../definition/checks/value-schema.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import type { Value } from "../../model/value.ts";
import { recordOf, type RecordFields } from "../crdt/plain-node.ts";
import type { Path } from "../operation.ts";
import { lossesOf, type Loss } from "../schema-losses.ts";
import { changedArrayError, type Site } from "../schemas.ts";

/** A stored value, and the output of its schema that the handler was given. */
interface Reading {
  readonly stored: Value;
  readonly read: Value;
}

const origin = Symbol("origin");

interface Marked {
  readonly [origin]?: object;
}

/** The readings at one path of the state, and below it. */
interface Readings {
  own?: Reading;
  below?: Map<string, Readings>;
}

export class HiddenColumns {
  readonly #readings: Readings = {};
  /** The readings of this turn, each with its field, by their marks. */
  readonly #marked = new Map<object | undefined, Reading & { readonly field: string }>();
  /** For each value that this turn has stored with hidden columns, the value without them. */
  readonly #visible = new WeakMap<object, Value>();

  /** Notes that the handler reads a site's value, or that of its entry at `key`. Returns what it is to get. */
  noteRead(site: Site, key: string | undefined, reading: Reading): Value {
    if (hiddenIn(reading).next().done === true) return reading.read;
    let readings = this.#readings;
    for (const step of pathOf(site, key))
      readings = (readings.below ??= new Map<string, Readings>()).getOrInsert(step, {});
    readings.own = reading;
    if (!isPlainObject(reading.read)) return reading.read;
    const mark = {};
    this.#marked.set(mark, { ...reading, field: site.path[0]! });
    return { ...reading.read, [origin]: mark } as Value;
  }

  /** Notes that the handler has removed all that is at a path. */
  forget(path: Path): void {
    this.#at(path.slice(0, -1))?.below?.delete(path.at(-1)!);
  }

  /**
   * Returns what to store for the output of a site's schema.
   * @param given the handler's own object, from which the output stems
   * @throws DataError `invalid_argument` if hidden columns lie in an array that the handler has changed
   */
  restore(site: Site, key: string | undefined, written: Value, given: Value): Value {
    const path = pathOf(site, key);
    const source = this.#marked.get((given as Marked | null)?.[origin]);
    const reading = source ? source.field === path[0] && source : this.#at(path)?.own;
    const whole = !reading
      ? written
      : withHidden(site.kind["~schema"]!, reading, written, (inner) => {
          throw changedArrayError(site, key, inner);
        });
    this.forget(path);
    if (whole !== written)
      this.#visible.set(
        whole as object,
        this.noteRead(site, key, { stored: whole, read: written }),
      );
    return whole;
  }

  /** Returns a value that this turn has stored, as its handler is to see it. */
  visible(stored: Value): Value {
    return this.#visible.get(stored as object) ?? stored;
  }

  #at(path: Path): Readings | undefined {
    return path.reduce<Readings | undefined>((at, step) => at?.below?.get(step), this.#readings);
  }
}

function pathOf({ path }: Site, key: string | undefined): Path {
  return key === undefined ? path : [...path, key];
}

type Names = ReadonlySet<string>;
type Refuse = (path: Loss["path"]) => never;

/**
 * A schema may also use a column that its output lacks, as when it renames the column, or for another
 * member of a union. Keeping that one would change what is read, so it is left out.
 */
function withHidden(
  schema: StandardSchema,
  reading: Reading,
  written: Value,
  refuse: Refuse,
): Value {
  const { stored, read } = reading;
  const lacking = new Set(hiddenIn(reading).map(nameOf));
  if (lacking.size === 0) return written;
  const readsAs = (value: Value, wanted: Value): boolean => {
    const output = outputOf(schema, value);
    return !(output instanceof Misfit) && sameValue(wanted, output);
  };
  const unused = passing(lacking, (names) => readsAs(without(stored, read, names), read));
  const joined = (names: Names): Value => joinedWith(reading, written, { names, refuse, path: [] });
  const kept = passing(unused, (names) => readsAs(joined(names), written));
  return kept.size === 0 ? written : joined(kept);
}

/** Returns all names if they pass a test together, and otherwise those that pass it alone. */
function passing(names: Names, passes: (some: Names) => boolean): Names {
  if (passes(names)) return names;
  const alone = new Set([...names].filter((name) => passes(new Set([name]))));
  return passes(alone) ? alone : new Set();
}

function hiddenIn({ stored, read }: Reading): IteratorObject<Loss> {
  return lossesOf(stored, read).filter(({ type }) => type === "hidden");
}

function nameOf({ path }: Loss): string {
  return path.at(-1) as string;
}

/** A stored value without the hidden columns of these names. */
function without(stored: Value, read: Value, names: Names): Value {
  if (Array.isArray(stored) && Array.isArray(read) && stored.length === read.length)
    return stored.map((item: Value, at) => without(item, read[at] as Value, names));
  if (!isPlainObject(stored) || !isPlainObject(read)) return stored;
  return recordOf(
    Object.entries(stored as RecordFields).map(([name, item]) => {
      if (Object.hasOwn(read, name)) return [name, without(item, read[name] as Value, names)];
      return [name, names.has(name) ? undefined : item];
    }),
  );
}

interface Joining {
  readonly names: Names;
  readonly refuse: Refuse;
  readonly path: Loss["path"];
}

/** A written value with the hidden columns of these names, in each object that it still has. */
function joinedWith({ stored, read }: Reading, written: Value, joining: Joining): Value {
  const { names, refuse, path } = joining;
  const inner = (step: string | number): Value => {
    const [was, seen, now] = [stored, read, written].map((one) => (one as RecordFields)[step]!);
    return joinedWith({ stored: was!, read: seen! }, now!, { ...joining, path: [...path, step] });
  };
  if (Array.isArray(stored) && Array.isArray(written)) {
    const loss = hiddenIn({ stored, read }).find((each) => names.has(nameOf(each)));
    if (loss === undefined) return written as Value;
    // Items have no identity, so nothing tells which of them a column now belongs to.
    return sameValue(read, written)
      ? written.map((_, at) => inner(at))
      : refuse([...path, ...loss.path]);
  }
  if (!isPlainObject(stored) || !isPlainObject(read) || !isPlainObject(written)) return written;
  const isShared = (name: string): boolean =>
    Object.hasOwn(stored, name) && Object.hasOwn(read, name);
  const isKept = (name: string): boolean =>
    names.has(name) && !Object.hasOwn(read, name) && !Object.hasOwn(written, name);
  return recordOf([
    ...Object.entries(written as RecordFields).map(
      ([name, item]) => [name, isShared(name) ? inner(name) : item] as const,
    ),
    ...Object.entries(stored as RecordFields).filter(([name]) => isKept(name)),
  ]);
}
