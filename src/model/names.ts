/**
 * Validates names. They are used as map keys, log fields, hash ring points, parts of URLs and
 * object properties, so a name that would be ambiguous in any of these is rejected on entry, with a
 * message that says what is wrong.
 */
import { DataError } from "./data-error.ts";
import { clientLimits } from "./client-limits.ts";
import { shortened } from "./shown.ts";

const functionNamePattern = /^[A-Za-z][\w.-]{0,127}$/;
const operationNamePattern = /^[A-Za-z_$][\w$-]{0,127}$/;
const nodeIdPattern = /^[^\s#\p{Cc}\p{Surrogate}]{1,128}$/u;
const clusterNamePattern = /^[A-Za-z0-9][\w.-]{0,127}$/;

const surrogate = /\p{Surrogate}/u;
/**
 * The native check for unpaired surrogates. It is much faster than a regular expression, but some
 * browsers lack it.
 */
const { isWellFormed } = String.prototype as { readonly isWellFormed?: (this: string) => boolean };

/**
 * Index of the first unpaired surrogate, which has no encoding in UTF-8; -1 for well-formed text.
 */
export function unpairedSurrogateAt(text: string): number {
  return isWellFormed?.call(text) === true ? -1 : text.search(surrogate);
}

/** Returns a text as other nodes read it: with U+FFFD in place of each unpaired surrogate. */
export function wellFormed(text: string): string {
  return unpairedSurrogateAt(text) < 0 ? text : text.replace(/\p{Surrogate}/gu, "\ufffd");
}

/**
 * Checks that a function name matches `^[A-Za-z][\w.-]{0,127}$`.
 * @throws LatticeError `invalid_argument`
 */
export function checkFunctionName(name: unknown): asserts name is string {
  if (typeof name !== "string" || !functionNamePattern.test(name)) {
    refuse("function name", name, "use 1 to 128 letters, digits, '_', '.' or '-', a letter first");
  }
}

/** Validates the name of a handler or query. @throws LatticeError `invalid_argument` */
export function checkOperationName(name: unknown): asserts name is string {
  if (typeof name !== "string" || !operationNamePattern.test(name)) {
    refuse("handler name", name, "use 1 to 128 letters, digits, '_', '$' or '-', no digit first");
  }
}

/**
 * @throws LatticeError `invalid_argument` unless the id has 1 … 128 characters, without white
 *   space, control characters or `#`
 */
export function checkNodeId(id: unknown): asserts id is string {
  if (typeof id !== "string" || !nodeIdPattern.test(id)) {
    refuse("node id", id, "use 1 to 128 characters without white space, control characters or '#'");
  }
}

/** Validates a cluster name. @throws LatticeError `invalid_argument` */
export function checkClusterName(name: unknown): asserts name is string {
  if (typeof name !== "string" || !clusterNamePattern.test(name)) {
    refuse("cluster name", name, "use 1 to 128 letters, digits, '_', '.' or '-'");
  }
}

/**
 * Validates a key: 1 to 512 bytes of UTF-8 without control characters. One pass and no allocation,
 * because it runs for every call that enters a node.
 * @throws LatticeError `invalid_argument`
 */
export function checkKey(key: unknown): asserts key is string {
  if (typeof key !== "string") refuse("key", key, "a key is a string");
  if (key.length === 0) refuse("key", key, "a key must not be empty");
  const bytes = key.length > clientLimits.keyBytesMax ? key.length : countKeyBytes(key);
  if (bytes > clientLimits.keyBytesMax) {
    refuse("key", key, `a key must not be longer than ${clientLimits.keyBytesMax} bytes of UTF-8`);
  }
}

function countKeyBytes(key: string): number {
  let bytes = key.length;
  for (let index = 0; index < key.length; index += 1) {
    const code = key.charCodeAt(index);
    if (code < 0x20 || (code >= 0x7f && code < 0xa0)) {
      refuse("key", key, `remove the control character at index ${index}`);
    }
    if (code < 0x80) continue;
    bytes += code < 0x800 ? 1 : 2;
    if (code < 0xd800 || code > 0xdfff) continue;
    // A pair of surrogates is 4 bytes for 2 units, so its second unit adds nothing more.
    const next = code < 0xdc00 ? key.charCodeAt(index + 1) : 0;
    if (!(next >= 0xdc00 && next <= 0xdfff)) {
      refuse("key", key, `remove the unpaired surrogate at index ${index}`);
    }
    index += 1;
  }
  return bytes;
}

function refuse(what: string, name: unknown, advice: string): never {
  throw new DataError("invalid_argument", `${what} ${show(name)} is refused`, advice);
}

/**
 * Formats a name for an error message: quoted, with control characters escaped, and cut at 64
 * characters.
 */
function show(name: unknown): string {
  if (typeof name !== "string") return `of type ${typeof name}`;
  return JSON.stringify(shortened(name, 64));
}
