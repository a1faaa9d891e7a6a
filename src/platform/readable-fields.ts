/**
 * Converts logged fields to plain data of limited size that any logger can write, including errors
 * with their causes and properties. This is needed because errors from libraries may refer to
 * requests, sockets, buffers and each other, and may contain credentials. Never throws.
 *
 * Secrets, tokens, arguments and state are redacted by the name of their field at any depth, and
 * inside texts such as request headers and URLs.
 */
import { isArrayBuffer, isError, isPlainObject, isSet } from "../model/any-realm.ts";
import { shortened } from "../model/shown.ts";

const levelsMax = 8;
const entriesMax = 64;
/** Once a log line has this many properties and list items, further objects are elided. */
const partsMax = 1_024;
const textLengthMax = 8_192;

const redacted = "[redacted]";
const unpresentable = "a value that throws when it is read";

/** The names of log fields that are redacted because they may contain users' data. */
const privateNames = new Set(["arguments", "input", "state", "data", "tls", "auth"]);
const secretName =
  /secret|token|passw|passphrase|authori[sz]ation|cookie|credential|(api|access|private)[-_]?key/i;
const secretTexts: readonly (readonly [RegExp, string])[] = [
  // HTTP header lines.
  [/\b([\w-]{0,32}(?:authorization|cookie|api-key|token))(: *)[^\r\n]+/gi, `$1$2${redacted}`],
  [/\b(bearer +)(?=[^\s"']*\d)[^\s"',;]+/gi, `$1${redacted}`],
  // Credentials and query of a URL.
  [/(:\/\/)[^\s/@"']+@/g, `$1${redacted}@`],
  [
    /([?&][\w.-]{0,32}(?:token|secret|passw|key|signature)[\w.-]{0,32}=)[^&#\s"']+/gi,
    `$1${redacted}`,
  ],
  // JSON properties.
  [
    /("[\w-]{0,32}(?:token|secret|passw|authorization|cookie)[\w-]{0,32}" *: *)"[^"]*"/gi,
    `$1"${redacted}"`,
  ],
];

/** Converts a log line's fields to plain data of limited size, with secrets redacted. */
export function readableFields(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const shown = new Reading().show(fields);
  return typeof shown === "object" && shown !== null && !Array.isArray(shown)
    ? (shown as Record<string, unknown>)
    : { fields: shown };
}

/** A text with secrets redacted, and shortened if it is too long. */
export function readableText(text: string): string {
  let shown = shortened(text, textLengthMax);
  for (const [found, instead] of secretTexts) shown = shown.replace(found, instead);
  return shown;
}

class Reading {
  /** The objects that enclose the value being converted, used to detect cycles. */
  readonly #around = new Set<object>();
  #partCount = 0;

  show(value: unknown): unknown {
    try {
      return typeof value === "object" && value !== null ? this.#object(value) : plain(value);
    } catch {
      return unpresentable;
    }
  }

  #object(value: object): unknown {
    if (this.#around.has(value)) return "[circular]";
    if (this.#around.size >= levelsMax || this.#partCount >= partsMax) return "[…]";
    this.#around.add(value);
    try {
      return this.#content(value);
    } finally {
      this.#around.delete(value);
    }
  }

  #content(value: object): unknown {
    if (isError(value)) return this.#error(value);
    if (Array.isArray(value)) return this.#list(value);
    if (isBytes(value)) return `[${value.byteLength} bytes]`;
    if (isSet(value)) return this.#list([...value]);
    // This covers `Map` and `Headers`.
    if (hasMethod(value, "entries") && Symbol.iterator in value) {
      return this.#record([...(value.entries() as Iterable<[unknown, unknown]>)]);
    }
    const isPlain = isPlainObject(value);
    if (!isPlain && hasMethod(value, "toJSON")) return this.show(value.toJSON());
    const entries = this.#entriesOf(value);
    return isPlain || entries.length > 0 ? this.#record(entries) : `[${nameOf(value)}]`;
  }

  #error(error: Error): unknown {
    const own = this.#entriesOf(error).filter(([name]) => !errorNames.includes(name));
    const told = errorNames.map((name): [string, unknown] => [name, propertyOf(error, name)]);
    return this.#record([["type", nameOf(error)], ...told, ...own]);
  }

  /**
   * Returns an object's first entries for logging, up to one more than the limit so that the caller
   * can detect truncation. Properties are read one by one, because any getter may throw.
   */
  #entriesOf(value: object): [string, unknown][] {
    const names = Object.keys(value);
    // Listing many names takes time, too.
    this.#partCount += Math.floor(names.length / entriesMax);
    return names.slice(0, entriesMax + 1).map((name) => [name, propertyOf(value, name)]);
  }

  #list(items: readonly unknown[]): unknown {
    // Raw headers are lists of names and values.
    const shown = items.slice(0, entriesMax).map((item, index) => {
      this.#partCount += 1;
      return isSecret(items[index - 1]) ? redacted : this.show(item);
    });
    if (items.length > entriesMax) shown.push(`… ${items.length - entriesMax} more`);
    return shown;
  }

  #record(entries: readonly (readonly [unknown, unknown])[]): Record<string, unknown> {
    const shown: [string, unknown][] = [];
    for (const [key, value] of entries) {
      if (value === undefined) continue;
      this.#partCount += 1;
      if (shown.length >= entriesMax) {
        shown.push(["…", "more"]);
        break;
      }
      const name = typeof key === "string" ? key : String(this.show(key));
      shown.push([name, isSecret(name) ? redacted : this.show(value)]);
    }
    return Object.fromEntries(shown);
  }
}

/** The error properties that are read by name, because they are usually not enumerable. */
const errorNames = ["message", "stack", "cause", "errors"];

function plain(value: unknown): unknown {
  switch (typeof value) {
    case "string":
      return readableText(value);
    case "number":
      return Number.isFinite(value) ? value : String(value);
    case "boolean":
    case "undefined":
    case "object":
      return value;
    case "function":
      return `[function ${value.name}]`;
    default:
      return String(value);
  }
}

function propertyOf(value: object, name: string): unknown {
  try {
    return (value as Readonly<Record<string, unknown>>)[name];
  } catch {
    return unpresentable;
  }
}

function isSecret(name: unknown): boolean {
  return typeof name === "string" && (privateNames.has(name) || secretName.test(name));
}

function isBytes(value: object): value is ArrayBufferView | ArrayBuffer {
  return ArrayBuffer.isView(value) || isArrayBuffer(value);
}

function nameOf(value: object): string {
  const { name } = (value.constructor as { readonly name?: unknown } | undefined) ?? {};
  return typeof name === "string" ? name : "object";
}

function hasMethod<N extends string>(
  value: object,
  name: N,
): value is Readonly<Record<N, () => unknown>> {
  return name in value && typeof (value as Readonly<Record<string, unknown>>)[name] === "function";
}
