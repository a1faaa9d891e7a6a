/**
 * The binary form of a W3C `traceparent`. All sends of a turn have the same one, so each direction
 * keeps its last result.
 */
import type { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";
import { sameBytes } from "./same-bytes.ts";

/** 1 byte of version, 16 of trace id, 8 of span id and 1 of flags. */
export const traceparentBytes = 26;

const template = `00-${"0".repeat(32)}-${"0".repeat(16)}-00`;
/**
 * The offset of each pair of hex digits in a `traceparent`. It is computed once, because every ask
 * and send carries a trace.
 */
const pairsAt = Array.from(template.matchAll(/00/g), ({ index }) => index);
const characters = /* @__PURE__ */ Array.from(template, (character) => character.charCodeAt(0));
const digits = /* @__PURE__ */ Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));
/** The value of each hex digit, by its character code. */
const digitValues = /* @__PURE__ */ Uint8Array.from({ length: 0x80 }, (_, code) =>
  digits.indexOf(code),
);

let writtenText = "";
const writtenBytes = new Uint8Array(traceparentBytes);
let readText: string | undefined = undefined;
const readBytes = /* @__PURE__ */ new Uint8Array(traceparentBytes);

/** Writes a `traceparent` in binary form. Only its length must be right, because the reader checks the rest. */
export function writeTraceparent(to: ByteWriter, traceparent: string): void {
  if (traceparent !== writtenText) {
    writtenText = traceparent;
    for (let index = 0; index < traceparentBytes; index += 1) {
      const high = digitValues[traceparent.charCodeAt(pairsAt[index]!) & 0x7f]!;
      const low = digitValues[traceparent.charCodeAt(pairsAt[index]! + 1) & 0x7f]!;
      writtenBytes[index] = (high << 4) | low;
    }
  }
  to.raw(writtenBytes);
}

/**
 * Reads a binary trace context as a `traceparent`, or returns `undefined` if it is not a valid one.
 * Versions up to 0.7.0 stored and sent the ids of zeros that a tracer gives when it records nothing.
 * @throws MalformedBytes if it is truncated
 */
export function readTraceparent(from: ByteReader): string | undefined {
  const bytes = from.raw(traceparentBytes);
  if (sameBytes(bytes, readBytes)) return readText;
  readBytes.set(bytes);
  const version = spell(0, 1);
  const traceId = spell(1, 17);
  const spanId = spell(17, 25);
  spell(25, traceparentBytes);
  const isValid = version === 0 && traceId !== 0 && spanId !== 0;
  return (readText = isValid ? String.fromCharCode(...characters) : undefined);
}

/** Spells `readBytes` from `start` up to `end` in `characters`. Returns 0 only if all of them are 0. */
function spell(start: number, end: number): number {
  let bits = 0;
  for (let index = start; index < end; index += 1) {
    const at = pairsAt[index]!;
    const byte = readBytes[index]!;
    characters[at] = digits[byte >> 4]!;
    characters[at + 1] = digits[byte & 15]!;
    bits |= byte;
  }
  return bits;
}
