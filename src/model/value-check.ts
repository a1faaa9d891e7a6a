/**
 * Checks everything that enters and leaves functions: inputs, results and state. It runs once, at
 * the edge, and also normalizes what would change when encoded: `undefined` properties go, `-0`
 * becomes 0, a `Buffer` becomes a plain `Uint8Array`, an object without a prototype gets one, and
 * an array of another realm or class becomes an ordinary one. Otherwise the node that ran a handler
 * and the nodes that received its change as bytes would hold different state. Unpaired surrogates
 * have no encoding and are refused, because different keys would become equal.
 *
 * A value that is already normalized is returned as it is, without allocations for scalars.
 */
import { isPlainObject, isThenable } from "./any-realm.ts";
import { DataError } from "./data-error.ts";
import { clientLimits } from "./client-limits.ts";
import { unpairedSurrogateAt } from "./names.ts";
import { maxEncodedDepth, maxValueDepth, setProperty, type Value } from "./value.ts";

/** How deep a value may be nested, and how many elements it may have. */
export interface ValueBounds {
  readonly depthMax: number;
  readonly nodesMax: number;
}

/** What to use for a `Date`. A search or a range finds nothing in the form that is not stored. */
export const dateAdvice =
  "date.getTime() if your times are stored as numbers, or date.toISOString() if they are strings";

const unawaited = "a Promise is not a value; await it first";
const valueBounds: ValueBounds = { depthMax: maxValueDepth, nodesMax: clientLimits.valueNodesMax };
/** The bounds on a container of many values, such as a key's whole state or a page of events. */
export const containerBounds: ValueBounds = { depthMax: maxEncodedDepth, nodesMax: 16_777_216 };

/**
 * Returns `value` as a `Value`: the same reference if it is already normalized, otherwise with
 * copies of the parts that had to change. Symbol keys and non-enumerable properties are not data
 * and are left out, as in JSON.
 *
 * @param path name of the value in messages: `line` gives `line.price: BigInt is not a value`
 * @throws DataError `invalid_argument`, naming the path; `too_large` above `clientLimits.valueNodesMax`
 */
export function checkValue(value: unknown, path: string, bounds = valueBounds): Value {
  if (typeof value === "string" && unpairedSurrogateAt(value) < 0) return value;
  if (typeof value === "number" && Number.isFinite(value)) return value === 0 ? 0 : value;
  if (typeof value === "boolean" || value === null) return value;
  return checkAny({ path, bounds, keys: [], containers: [], nodes: 0 }, value);
}

/**
 * Validates and normalizes a value like `checkValue`, but also accepts `undefined`, for a call
 * without input or a handler without a result.
 */
export function checkOptionalValue(value: unknown, path: string): Value | undefined {
  return value === undefined ? undefined : checkValue(value, path);
}

/**
 * Marks `ctx.state` and its fields, so that using one in place of its value gives a helpful error.
 */
export const liveState = Symbol.for("latticework.liveState");

/**
 * The state of a traversal that validates a value. `keys` and `containers` lead from the root to
 * the current element.
 */
interface Walk {
  readonly path: string;
  readonly bounds: ValueBounds;
  readonly keys: (string | number)[];
  readonly containers: object[];
  nodes: number;
}

/** Keys that have passed, by their place in a record. The next record usually has the same ones. */
const checkedKeys: string[] = [];
const checkedKeysMax = 16;

function checkAny(walk: Walk, value: unknown): Value {
  if (typeof value === "string")
    return unpairedSurrogateAt(value) < 0 ? value : refuseHalf(walk, value);
  if (typeof value === "number") {
    if (!Number.isFinite(value)) refuse(walk, `${value} is not a value`);
    return value === 0 ? 0 : value;
  }
  if (typeof value === "boolean" || value === null) return value;
  return typeof value === "object" ? checkObject(walk, value) : refuseType(walk, typeof value);
}

function refuseType(walk: Walk, type: string): never {
  if (type === "bigint") refuse(walk, "BigInt is not a value; send a number or a string");
  // A search is a plain object with a method `then`.
  const isThen = type === "function" && walk.keys.at(-1) === "then";
  return refuse(walk, isThen ? unawaited : `${type} is not a value`);
}

function checkObject(walk: Walk, value: object): Value {
  if (isBytes(value)) return plainBytes(value);
  if (walk.containers.length >= walk.bounds.depthMax) refuseDepth(walk, value);
  walk.containers.push(value);
  const checked = Array.isArray(value)
    ? checkArray(walk, value as readonly unknown[])
    : checkRecord(walk, value);
  walk.containers.pop();
  return checked;
}

function checkArray(walk: Walk, array: readonly unknown[]): Value {
  count(walk, array.length);
  const isOrdinary = Object.getPrototypeOf(array) === Array.prototype;
  let copy: Value[] | undefined = isOrdinary ? undefined : [];
  for (let index = 0; index < array.length; index += 1) {
    walk.keys.push(index);
    const item = array[index];
    const checked = checkAny(walk, item);
    walk.keys.pop();
    // `Object.is` sees the difference between -0 and 0.
    if (copy === undefined && !Object.is(checked, item)) copy = array.slice(0, index) as Value[];
    copy?.push(checked);
  }
  return copy ?? (array as readonly Value[]);
}

function checkRecord(walk: Walk, record: object): Value {
  const source = record as Readonly<Record<string, unknown>>;
  const foreign = !isOrdinary(walk, record);
  // The keys are listed once, because a getter may change them.
  const keys = Object.keys(source);
  count(walk, keys.length);
  let copy: Record<string, Value> | undefined = foreign ? {} : undefined;
  for (let index = 0; index < keys.length; index += 1) {
    const key = keys[index]!;
    walk.keys.push(key);
    const place = index % checkedKeysMax;
    if (key !== checkedKeys[place]) checkedKeys[place] = checkAny(walk, key) as string;
    const item = source[key];
    const checked = item === undefined ? undefined : checkAny(walk, item);
    walk.keys.pop();
    if (checked === undefined || !Object.is(checked, item))
      copy ??= pick(source, keys.slice(0, index));
    if (copy !== undefined && checked !== undefined) setProperty(copy, key, checked);
  }
  return copy ?? (source as Readonly<Record<string, Value>>);
}

function pick(source: Readonly<Record<string, unknown>>, keys: string[]): Record<string, Value> {
  return Object.fromEntries(keys.map((key) => [key, source[key] as Value]));
}

/**
 * Whether an object has this realm's `Object.prototype`. False for a plain object without a
 * prototype or from another realm, which must be copied. Throws for anything else (Map, Date, class
 * instances).
 */
function isOrdinary(walk: Walk, record: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(record);
  if (prototype === Object.prototype) return true;
  if (isPlainObject(record)) return false;
  if (liveState in record) {
    const advice =
      "read its fields, as in ctx.state.count.value, [...ctx.state.tags.values()] or ctx.state.table.range()";
    return refuse(walk, `the state itself is not a value; ${advice}`);
  }
  if (isThenable(record)) return refuse(walk, unawaited);
  if (typeof (record as { readonly next?: unknown }).next === "function") {
    return refuse(walk, "an iterator is not a value; collect it in an array, as in [...iterator]");
  }
  const constructor = (prototype as { readonly constructor?: unknown }).constructor;
  const isNamed = typeof constructor === "function" && constructor.name !== "";
  const name = isNamed ? constructor.name : "an instance of a class";
  return refuse(walk, `${name} is not a value; ${adviceFor(name)}`);
}

function adviceFor(name: string): string {
  if (name === "Date") return `send ${dateAdvice}`;
  if (name === "Set") return "send an array";
  if (name === "Map") return "send a plain object";
  if (name.endsWith("Array") || name === "ArrayBuffer") return "send a Uint8Array";
  return "send a plain object";
}

const anyTypedArray = Object.getPrototypeOf(Uint8Array.prototype) as object;

/** Whether `value` is a `Uint8Array`, including one from another realm, such as jsdom's. */
export function isBytes(value: unknown): value is Uint8Array {
  if (!ArrayBuffer.isView(value)) return false;
  return Reflect.get(anyTypedArray, Symbol.toStringTag, value) === "Uint8Array";
}

/** Returns a `Uint8Array` of this realm over the same memory. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  if (Object.getPrototypeOf(bytes) === Uint8Array.prototype) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function refuseHalf(walk: Walk, text: string): never {
  const at = unpairedSurrogateAt(text);
  return refuse(
    walk,
    `half a character (an unpaired surrogate) at index ${at}; cut text between characters`,
  );
}

function count(walk: Walk, items: number): void {
  walk.nodes += items;
  if (walk.nodes <= walk.bounds.nodesMax) return;
  const most = walk.bounds.nodesMax.toLocaleString("en-US");
  throw new DataError("too_large", spell(walk), `the value has more than ${most} parts`);
}

function refuseDepth(walk: Walk, value: object): never {
  const first = walk.containers.indexOf(value);
  if (first < 0) return refuse(walk, `nested deeper than ${walk.bounds.depthMax} levels`);
  const again = walk.containers.indexOf(value, first + 1);
  if (again >= 0) walk.keys.length = again;
  return refuse(walk, "the value contains itself");
}

function refuse(walk: Walk, problem: string): never {
  throw new DataError("invalid_argument", spell(walk), problem, walk.keys);
}

/**
 * Formats the current path for an error message, such as `line.items[3]["odd key"]`, shortened in
 * the middle if it is very long.
 */
function spell(walk: Walk): string {
  let text = walk.path;
  for (const key of walk.keys) {
    if (typeof key === "number") text += `[${key}]`;
    else if (/^[A-Za-z_$][\w$]*$/.test(key)) text += `.${key}`;
    else text += `[${JSON.stringify(key.slice(0, 64))}]`;
  }
  return text.length > 200 ? `${text.slice(0, 150)}…${text.slice(-40)}` : text;
}
