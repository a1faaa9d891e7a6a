/** Recognizes the copies of a value by their contents. */
import { isPlainObject, isThenable } from "../model/any-realm.ts";
import { hashText } from "../model/hash-text.ts";

export interface Fingerprint {
  /** Equal for values with the same contents. */
  readonly exact: string;
  /** Also equal if lists have another order. */
  readonly unordered: string;
  /** The objects and lists that the value consists of, except empty ones. */
  readonly parts: readonly object[];
}

type Hashes = Omit<Fingerprint, "parts">;

/** The numbers of objects whose contents cannot be read, such as promises. */
const numbers = new WeakMap<object, number>();
let numberCount = 0;
/** A component is usually given the same object in every render. */
const known = new WeakMap<object, Fingerprint>();

export function fingerprintOf(value: unknown): Fingerprint {
  const found = known.get(value as object);
  if (found !== undefined) return found;
  const seen = new Map<object, Hashes>();
  const print = { ...hashesOf(value, seen), parts: [...seen.keys()] };
  if (isObject(value)) known.set(value, print);
  return print;
}

function hashesOf(value: unknown, seen: Map<object, Hashes>): Hashes {
  if (!isObject(value)) return leaf(`${typeof value} ${String(value)}`);
  if (isThenable(value)) return byIdentity(value);
  if (ArrayBuffer.isView(value)) return leaf(`bytes ${Object.values(value).join()}`);
  const { toJSON } = value as Partial<Date>;
  if (typeof toJSON === "function") return leaf(`json ${JSON.stringify(value)}`);
  return seen.get(value) ?? hashesOfParts(value, seen);
}

function hashesOfParts(value: object, seen: Map<object, Hashes>): Hashes {
  const isList = Symbol.iterator in value;
  const entries = isList
    ? [...(value as Iterable<unknown>)].map((item): [string, unknown] => ["", item])
    : Object.entries(value).filter(([, part]) => part !== undefined);
  if (entries.length === 0 && isList) return leaf("[]");
  if (entries.length === 0) return isPlainObject(value) ? leaf("{}") : byIdentity(value);
  // This stands for the value within itself.
  seen.set(value, leaf("cycle"));
  const inner = entries.map(([name, part]) => ({ name, ...hashesOf(part, seen) }));
  const exact = inner.map((one) => `${one.name}:${one.exact}`);
  const unordered = inner.map((one) => `${one.name}:${one.unordered}`).sort();
  const hashes = { exact: hashOf(isList ? exact : exact.sort()), unordered: hashOf(unordered) };
  seen.set(value, hashes);
  return hashes;
}

function byIdentity(value: object): Hashes {
  if (!numbers.has(value)) numbers.set(value, ++numberCount);
  return leaf(`#${numbers.get(value)}`);
}

function isObject(value: unknown): value is object {
  return Object(value) === value;
}

function leaf(text: string): Hashes {
  const hash = hashOf([text]);
  return { exact: hash, unordered: hash };
}

function hashOf(texts: readonly string[]): string {
  return hashText(texts.join()).toString(36);
}
