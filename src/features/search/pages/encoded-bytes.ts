/** Measures a value without encoding it, so that limits and usage are the same as for a call. */
import { encodeValue } from "../../../codec/value-bytes.ts";
import type { Value } from "../../../model/value.ts";

/** The lengths below which MessagePack keeps the length in the type byte. */
const inline = { text: 32, items: 16 } as const;
const floatBytes = 9;

/** Returns the length of `encodeValue(value)`. */
export function encodedBytes(value: Value): number {
  if (typeof value === "string") {
    const length = Buffer.byteLength(value);
    return length + (length < inline.text ? 1 : headerBytes(length));
  }
  if (typeof value === "number" && Math.abs(value) >= 2 ** 32) return floatBytes;
  if (typeof value !== "object" || value === null) return encodeValue(value).length;
  return value instanceof Uint8Array ? value.length + headerBytes(value.length) : partsBytes(value);
}

function partsBytes(value: object): number {
  const items = (Array.isArray(value) ? value : Object.values(value)) as readonly Value[];
  let bytes = items.length < inline.items ? 1 : Math.max(3, headerBytes(items.length));
  for (const item of items) bytes += encodedBytes(item);
  if (items !== value) for (const name of Object.keys(value)) bytes += encodedBytes(name);
  return bytes;
}

function headerBytes(length: number): number {
  if (length < 2 ** 8) return 2;
  return 1 + (length < 2 ** 16 ? 2 : 4);
}
