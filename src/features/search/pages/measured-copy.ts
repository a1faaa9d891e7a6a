/**
 * Copies a value instead of encoding and decoding it. The same pass finds the size that its encoding
 * would have, so that limits and usage are those of a call.
 */
import { encodeValue } from "../../../codec/value-bytes.ts";
import { setProperty, type Value } from "../../../model/value.ts";

/** The lengths below which MessagePack keeps the length in the type byte. */
const inline = { text: 32, items: 16 } as const;
const floatBytes = 9;

/** Returns a deep copy, and adds the length of `encodeValue(value)` to `size`. */
export function measuredCopy(value: Value, size: { bytes: number }): Value {
  if (typeof value !== "object" || value === null) {
    size.bytes += scalarBytes(value);
    return value;
  }
  if (Array.isArray(value)) {
    size.bytes += countBytes(value.length);
    return (value as readonly Value[]).map((item) => measuredCopy(item, size));
  }
  if (value instanceof Uint8Array) {
    size.bytes += headerBytes(value.length) + value.length;
    return value.slice();
  }
  const record = value as Readonly<Record<string, Value>>;
  const names = Object.keys(record);
  const copy: Record<string, Value> = {};
  size.bytes += countBytes(names.length);
  for (const name of names) {
    size.bytes += scalarBytes(name);
    setProperty(copy, name, measuredCopy(record[name]!, size));
  }
  return copy;
}

function scalarBytes(value: string | number | boolean | null): number {
  if (typeof value === "string") {
    const length = Buffer.byteLength(value);
    return length + (length < inline.text ? 1 : headerBytes(length));
  }
  if (typeof value !== "number") return 1;
  return value >= 2 ** 32 ? floatBytes : encodeValue(value).length;
}

function countBytes(count: number): number {
  return count < inline.items ? 1 : Math.max(3, headerBytes(count));
}

function headerBytes(length: number): number {
  if (length < 2 ** 8) return 2;
  return 1 + (length < 2 ** 16 ? 2 : 4);
}
