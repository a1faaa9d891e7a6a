/**
 * Encodes and decodes a `Value` in a subset of MessagePack. No library is used: libraries add
 * extension types that build dates, errors and compiled records from untrusted bytes, and would
 * make up a third of the browser client. Decoding checks the depth, and that numbers are finite, in
 * the same pass.
 */
import { LatticeError } from "../model/error.ts";
import { maxEncodedDepth, setProperty, type Value } from "../model/value.ts";
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";
import { KeyCache } from "./key-cache.ts";
import { MalformedBytes } from "./malformed.ts";
import { utf8Length } from "./utf8.ts";

/**
 * Strings above this length are optimistically encoded as ASCII first. That avoids counting their
 * UTF-8 bytes, which takes as long as encoding them.
 */
const probablyAscii = 64;

const keys = new KeyCache();
const writer = new ByteWriter();
/** Floats are copied here to be read, which is much faster than making a view for each. */
const floatBytes = new DataView(new ArrayBuffer(8));

/**
 * Integers below this limit, such as most counters and indexes, have their encodings cached. The
 * cache takes at most 0.6 MB.
 */
const sharedIntegers = 4_096;
const integers = new Array<Uint8Array | undefined>(sharedIntegers).fill(undefined);
const nullBytes = Uint8Array.of(0xc0);
const falseBytes = Uint8Array.of(0xc2);
const trueBytes = Uint8Array.of(0xc3);

/**
 * The encoded form of a value that `checkValue` has accepted. Never write to the result: it may be
 * shared. It is a view into a larger buffer, so copy it if you keep it for long.
 */
export function encodeValue(value: Value): Uint8Array {
  if (typeof value === "number" && (value & 0xffff) === value) return encodeShort(value);
  if (value === null) return nullBytes;
  if (value === true) return trueBytes;
  return value === false ? falseBytes : encodeAny(value);
}

function encodeAny(value: Value): Uint8Array {
  // Discard what an earlier failure, for lack of memory or stack, may have left.
  writer.truncate(0);
  writeValue(value);
  return writer.take();
}

/** Like `encodeValue`, for bytes that are copied at once. The next encoding overwrites them. */
export function encodeBriefly(value: Value): Uint8Array {
  writer.truncate(0);
  writeValue(value);
  return writer.peek();
}

function writeValue(value: Value): void {
  if (typeof value === "string") writeText(value);
  else if (typeof value === "number") writeNumber(value);
  else if (typeof value === "boolean") writer.u8(value ? 0xc3 : 0xc2);
  else if (value === null) writer.u8(0xc0);
  else writeParts(value);
}

function writeText(text: string): void {
  if (text.length < 32 && writer.shortAscii(0xa0 | text.length, text)) return;
  if (text.length > probablyAscii) {
    const before = writer.length;
    writeLength(text.length, 0xd9);
    if (writer.ascii(text)) return;
    writer.truncate(before);
  }
  const length = utf8Length(text);
  if (length < 32) writer.u8(0xa0 | length);
  else writeLength(length, 0xd9);
  writer.text(text, length);
}

function writeParts(value: Exclude<Value, null | string | number | boolean>): void {
  if (value instanceof Uint8Array) {
    writeLength(value.length, 0xc4);
    writer.raw(value);
    return;
  }
  if (Array.isArray(value)) {
    const items = value as readonly Value[];
    writeCount(items.length, 0x90, 0xdc);
    for (let index = 0; index < items.length; index += 1) writeValue(items[index]!);
    return;
  }
  const record = value as Readonly<Record<string, Value>>;
  // Unlike `Object.keys`, these loops allocate nothing.
  let count = 0;
  for (const name in record) if (Object.prototype.hasOwnProperty.call(record, name)) count += 1;
  writeCount(count, 0x80, 0xde);
  for (const name in record) {
    if (!Object.prototype.hasOwnProperty.call(record, name)) continue;
    writeText(name);
    writeValue(record[name]!);
  }
}

function writeNumber(value: number): void {
  if (value >>> 0 === value) {
    if (value < 0x80) writer.u8(value);
    else writeLength(value, 0xcc);
  } else if ((value | 0) === value) {
    if (value >= -0x20) writer.u8(value + 0x100);
    else if (value >= -0x80) writer.bigEndian(0xd0, value, 1);
    else if (value >= -0x8000) writer.bigEndian(0xd1, value, 2);
    else writer.bigEndian(0xd2, value, 4);
  } else {
    writer.u8(0xcb);
    writer.f64(value, false);
  }
}

/**
 * Writes an unsigned integer in 1, 2 or 4 bytes, after the type byte `token`, `token + 1` or `token
 * + 2`.
 */
function writeLength(length: number, token: number): void {
  if (length < 0x100) writer.bigEndian(token, length, 1);
  else if (length < 0x10000) writer.bigEndian(token + 1, length, 2);
  else writer.bigEndian(token + 2, length, 4);
}

/**
 * Writes the header of a MessagePack array or map.
 * @param few the type byte for counts of 0 … 15
 * @param many the type byte for a 2-byte count; `many + 1` is for a 4-byte count
 */
function writeCount(count: number, few: number, many: number): void {
  if (count < 16) writer.u8(few | count);
  else if (count < 0x10000) writer.bigEndian(many, count, 2);
  else writer.bigEndian(many + 1, count, 4);
}

/** The fast path for encoding an integer of 0 … 65,535, which is the usual result of a counter. */
function encodeShort(value: number): Uint8Array {
  if (value >= sharedIntegers) return Uint8Array.of(0xcd, value >> 8, value);
  return (integers[value] ??= encodeAny(value).slice());
}

/**
 * Returns a shared one-byte array holding `byte` if it encodes an integer of 0 … 127, otherwise
 * `undefined`.
 */
export function sharedEncoding(byte: number): Uint8Array | undefined {
  return byte < 0x80 ? encodeShort(byte) : undefined;
}

/**
 * Decodes a value, which shares no memory with `bytes`. 64-bit integers become numbers, even if
 * that rounds them. The limits of `checkValue` do not apply, because the bytes may hold several of
 * a user's values, and containers around them.
 * @throws LatticeError `invalid_argument` if the bytes are not exactly one `Value`
 */
export function decodeValue(bytes: Uint8Array, depthMax = maxEncodedDepth): Value {
  const short = decodeShort(bytes);
  if (short >= 0) return short;
  const reading: Reading = { bytes: new ByteReader(bytes), depthMax, depth: 0 };
  try {
    const value = readValue(reading);
    reading.bytes.finish();
    return value;
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    const at = String(reading.bytes.position);
    const message = `an encoded value ${error.message} (byte ${at} of ${bytes.length})`;
    throw new LatticeError("invalid_argument", message);
  }
}

/** The fast path for decoding an integer of 0 … 65,535. Returns −1 for any other value. */
function decodeShort(bytes: Uint8Array): number {
  const first = bytes[0];
  switch (bytes.length) {
    case 1:
      return first! < 0x80 ? first! : -1;
    case 2:
      return first === 0xcc ? bytes[1]! : -1;
    case 3:
      return first === 0xcd ? bytes[1]! * 256 + bytes[2]! : -1;
    default:
      return -1;
  }
}

interface Reading {
  readonly bytes: ByteReader;
  readonly depthMax: number;
  depth: number;
}

function readValue(reading: Reading): Value {
  const token = reading.bytes.u8();
  if (token < 0x80) return token;
  if (token < 0x90) return readRecord(reading, token & 0x0f);
  if (token < 0xa0) return readArray(reading, token & 0x0f);
  if (token < 0xc0) return reading.bytes.text(token & 0x1f);
  if (token >= 0xe0) return token - 0x100;
  return readLong(reading, token);
}

function readLong(reading: Reading, token: number): Value {
  const { bytes } = reading;
  switch (token) {
    case 0xc0:
      return null;
    case 0xc2:
      return false;
    case 0xc3:
      return true;
    case 0xc4:
    case 0xc5:
    case 0xc6:
      return bytes.raw(bigEndian(bytes, 1 << (token - 0xc4))).slice();
    case 0xd9:
    case 0xda:
    case 0xdb:
      return bytes.text(bigEndian(bytes, 1 << (token - 0xd9)));
    case 0xdc:
    case 0xdd:
      return readArray(reading, bigEndian(bytes, token === 0xdc ? 2 : 4));
    case 0xde:
    case 0xdf:
      return readRecord(reading, bigEndian(bytes, token === 0xde ? 2 : 4));
    default:
      return readNumber(bytes, token);
  }
}

function readNumber(bytes: ByteReader, token: number): number {
  switch (token) {
    case 0xca:
    case 0xcb:
      return readFloat(bytes, token === 0xca ? 4 : 8);
    case 0xcc:
    case 0xcd:
    case 0xce:
      return bigEndian(bytes, 1 << (token - 0xcc));
    case 0xcf:
      return bigEndian(bytes, 4) * 2 ** 32 + bigEndian(bytes, 4);
    case 0xd0:
      return (bytes.u8() << 24) >> 24;
    case 0xd1:
      return (bigEndian(bytes, 2) << 16) >> 16;
    case 0xd2:
      return bigEndian(bytes, 4) | 0;
    case 0xd3:
      return (bigEndian(bytes, 4) | 0) * 2 ** 32 + bigEndian(bytes, 4);
    default:
      throw new MalformedBytes(`has the unknown or extension token 0x${token.toString(16)}`);
  }
}

/** Reads a big-endian unsigned integer of 1, 2 or 4 bytes. */
function bigEndian(bytes: ByteReader, size: number): number {
  let value = 0;
  for (let left = size; left > 0; left -= 1) value = value * 256 + bytes.u8();
  return value;
}

function readFloat(bytes: ByteReader, size: 4 | 8): number {
  for (let at = 0; at < size; at += 1) floatBytes.setUint8(at, bytes.u8());
  const value = size === 4 ? floatBytes.getFloat32(0) : floatBytes.getFloat64(0);
  if (!Number.isFinite(value)) throw new MalformedBytes(`holds ${value}`);
  return value === 0 ? 0 : value;
}

function readArray(reading: Reading, count: number): Value {
  enter(reading, count, 1);
  const array: Value[] = [];
  for (let index = 0; index < count; index += 1) array.push(readValue(reading));
  reading.depth -= 1;
  return array;
}

function readRecord(reading: Reading, count: number): Value {
  enter(reading, count, 2);
  const record: Record<string, Value> = {};
  for (let index = 0; index < count; index += 1) {
    const key = readKey(reading.bytes);
    setProperty(record, key, readValue(reading));
  }
  reading.depth -= 1;
  return record;
}

function readKey(bytes: ByteReader): string {
  const token = bytes.u8();
  let length = token & 0x1f;
  if (token >= 0xd9 && token <= 0xdb) length = bigEndian(bytes, 1 << (token - 0xd9));
  else if (token < 0xa0 || token >= 0xc0)
    throw new MalformedBytes("has a key that is not a string");
  return bytes.cachedText(length, keys);
}

function enter(reading: Reading, count: number, itemBytesMin: number): void {
  reading.depth += 1;
  if (reading.depth > reading.depthMax) {
    throw new MalformedBytes(`is nested deeper than ${reading.depthMax} levels`);
  }
  if (count * itemBytesMin > reading.bytes.remaining) throw new MalformedBytes("ends too early");
}
