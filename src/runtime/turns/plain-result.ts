/**
 * Lets a result reach a caller in this process without being encoded and decoded. That works for
 * plain results: valid values that `JSON.stringify` writes as `valueToJson` would. All others, such
 * as those with bytes, are checked and encoded as for a client, so the errors are the same.
 */
import { utf8Length } from "../../codec/utf8.ts";
import { decodeValue } from "../../codec/value-bytes.ts";
import { limits } from "../../model/limits.ts";
import { unpairedSurrogateAt } from "../../model/names.ts";
import { maxValueDepth, type Value } from "../../model/value.ts";
import type { AskEnd } from "./ports.ts";

/** The lengths below which MessagePack keeps the length in the type byte. */
const inline = { text: 32, items: 16 } as const;
const floatBytes = 9;
const notPlain = -1;

interface Walk {
  nodeCount: number;
}

/**
 * Checks a result, and returns the size that its encoding would have, on which limits and usage
 * depend. Returns `Infinity` if the result is not plain.
 */
export function plainBytes(result: unknown): number {
  const bytes = bytesOf(result, 0, { nodeCount: 0 });
  return bytes === notPlain ? Infinity : bytes;
}

/** Copies a plain result. Like encoding, it drops symbol keys and `undefined`, and turns -0 into 0. */
export function plainCopy(value: Value): Value {
  if (typeof value !== "object" || value === null) return value === 0 ? 0 : value;
  if (Array.isArray(value)) return (value as readonly Value[]).map(plainCopy);
  const record = value as Readonly<Record<string, Value>>;
  const copy: Record<string, Value> = {};
  for (const name in record) {
    const item = record[name];
    if (item !== undefined) copy[name] = plainCopy(item);
  }
  return copy;
}

/** Returns a call's result, whether it was passed plain or encoded. */
export function resultOf({ taken, value }: AskEnd & { readonly type: "ok" }): Value | undefined {
  return taken !== undefined || value.length === 0 ? taken : decodeValue(value);
}

function bytesOf(value: unknown, depth: number, walk: Walk): number {
  if (typeof value === "string") return textBytes(value);
  if (typeof value === "number") return numberBytes(value);
  if (typeof value === "boolean" || value === null) return 1;
  if (typeof value !== "object" || depth === maxValueDepth || "toJSON" in value) return notPlain;
  const bytes = Array.isArray(value)
    ? arrayBytes(value, depth + 1, walk)
    : recordBytes(value as Record<string, unknown>, depth + 1, walk);
  return walk.nodeCount > limits.valueNodesMax ? notPlain : bytes;
}

function arrayBytes(items: readonly unknown[], depth: number, walk: Walk): number {
  walk.nodeCount += items.length;
  if (Object.getPrototypeOf(items) !== Array.prototype) return notPlain;
  let bytes = countBytes(items.length);
  for (let index = 0; index < items.length; index += 1) {
    const itemBytes = bytesOf(items[index], depth, walk);
    if (itemBytes === notPlain) return notPlain;
    bytes += itemBytes;
  }
  return bytes;
}

function recordBytes(record: Record<string, unknown>, depth: number, walk: Walk): number {
  if (Object.getPrototypeOf(record) !== Object.prototype) return notPlain;
  let bytes = 0;
  let count = 0;
  for (const name in record) {
    walk.nodeCount += 1;
    const nameBytes = isSpecial(name) ? notPlain : textBytes(name);
    if (nameBytes === notPlain || !Object.prototype.hasOwnProperty.call(record, name))
      return notPlain;
    const item = record[name];
    if (item === undefined) continue;
    const itemBytes = bytesOf(item, depth, walk);
    if (itemBytes === notPlain) return notPlain;
    bytes += nameBytes + itemBytes;
    count += 1;
  }
  return bytes + countBytes(count);
}

/** Whether a property cannot simply be assigned, or may need escaping in JSON, like `$bytes`. */
function isSpecial(name: string): boolean {
  return name === "__proto__" || name.startsWith("$");
}

function textBytes(text: string): number {
  const length = utf8Length(text);
  if (length !== text.length && unpairedSurrogateAt(text) >= 0) return notPlain;
  return length + (length < inline.text ? 1 : headerBytes(length));
}

function numberBytes(value: number): number {
  if (value >>> 0 === value) return value < 0x80 ? 1 : headerBytes(value);
  // A negative integer needs one more bit, for its sign.
  if ((value | 0) === value) return value >= -0x20 ? 1 : headerBytes(~value * 2);
  return Number.isFinite(value) ? floatBytes : notPlain;
}

function countBytes(count: number): number {
  return count < inline.items ? 1 : Math.max(3, headerBytes(count));
}

function headerBytes(length: number): number {
  if (length < 2 ** 8) return 2;
  return 1 + (length < 2 ** 16 ? 2 : 4);
}
