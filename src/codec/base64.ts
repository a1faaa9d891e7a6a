/** Base64 (RFC 4648 §4, with padding) in plain JavaScript, for places that have no `Buffer`. */
import { decodeUtf8 } from "./utf8.ts";

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const paddingCode = "=".charCodeAt(0);
/** The character code of each base64 digit. */
const codes = Uint8Array.from(alphabet, (character) => character.charCodeAt(0));
/** The base64 digit of each ASCII code, or −1 if the character is not in the alphabet. */
const digits = Int8Array.from({ length: 128 }, (_, code) => codes.indexOf(code));

export function encodeBase64(bytes: Uint8Array): string {
  const text = new Uint8Array(Math.ceil(bytes.length / 3) * 4);
  for (let from = 0, to = 0; from < bytes.length; from += 3, to += 4) {
    const left = bytes.length - from;
    const group = (bytes[from]! << 16) | ((bytes[from + 1] ?? 0) << 8) | (bytes[from + 2] ?? 0);
    text[to] = codes[group >> 18]!;
    text[to + 1] = codes[(group >> 12) & 63]!;
    text[to + 2] = left > 1 ? codes[(group >> 6) & 63]! : paddingCode;
    text[to + 3] = left > 2 ? codes[group & 63]! : paddingCode;
  }
  return decodeUtf8(text, 0, text.length);
}

/** Decodes padded base64. Returns `undefined` if `text` is invalid. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0) return undefined;
  const padding = text.endsWith("==") ? 2 : text.endsWith("=") ? 1 : 0;
  const end = text.length - padding;
  const bytes = new Uint8Array((text.length / 4) * 3 - padding);
  for (let from = 0, to = 0; from < end; from += 4, to += 3) {
    let group = 0;
    for (let at = from; at < from + 4; at += 1) {
      group = (group << 6) | (at < end ? (digits[text.charCodeAt(at)] ?? -1) : 0);
    }
    // A character outside the alphabet has set the sign bit.
    if (group < 0) return undefined;
    // Writes past the end, into the padding, have no effect on a typed array.
    bytes[to] = group >> 16;
    bytes[to + 1] = group >> 8;
    bytes[to + 2] = group;
  }
  return bytes;
}
