/** A trace context as bytes: its digits in pairs. 1 of the version, 16 of the trace, 8 of the span, 1 of flags. */
import { isTraceparent } from "../model/traceparent.ts";
import type { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";
import { MalformedBytes } from "./malformed.ts";

export const traceparentBytes = 26;

const template = `00-${"0".repeat(32)}-${"0".repeat(16)}-00`;
/** Where each pair of digits begins. Every ask and send has a trace, so no pattern runs on them. */
const pairsAt = Array.from(template.matchAll(/00/g), ({ index }) => index);
const characters = Array.from(template, (character) => character.charCodeAt(0));
const digits = Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));

/** @param traceparent one that has the form (`isTraceparent`) */
export function writeTraceparent(to: ByteWriter, traceparent: string): void {
  for (const at of pairsAt) to.u8((digitAt(traceparent, at) << 4) | digitAt(traceparent, at + 1));
}

/** @throws MalformedBytes also for an id of only zeros */
export function readTraceparent(from: ByteReader): string {
  for (const at of pairsAt) {
    const byte = from.u8();
    characters[at] = digits[byte >> 4]!;
    characters[at + 1] = digits[byte & 15]!;
  }
  const traceparent = String.fromCharCode(...characters);
  if (!isTraceparent(traceparent)) throw new MalformedBytes("has a trace of an unknown form");
  return traceparent;
}

/** "0" to "9" are 0x30 to 0x39, and "a" to "f" are 0x61 to 0x66. */
function digitAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return (code & 15) + 9 * (code >> 6);
}
