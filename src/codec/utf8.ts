/**
 * UTF-8 encoding and decoding, using only APIs available in both browsers and Node. Short ASCII
 * strings, such as keys and names, are decoded in a loop, which is faster than `TextDecoder`.
 */
export const textEncoder = new TextEncoder();

/**
 * A UTF-8 decoder that, unlike the default, keeps a leading U+FEFF. Invalid sequences become
 * U+FFFD.
 */
const textDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Text up to this length is measured in a loop; for longer text the engine's encoder is faster. */
const shortText = 64;
const counted = new Uint8Array(16_384);

/**
 * Returns the UTF-8 length of `text` in bytes. An unpaired surrogate counts as the 3 bytes of
 * U+FFFD.
 */
export function utf8Length(text: string): number {
  if (text.length <= shortText) return shortLength(text);
  let bytes = 0;
  let rest = text;
  while (rest.length > 0) {
    const { read, written } = textEncoder.encodeInto(rest, counted);
    bytes += written;
    rest = rest.slice(read);
  }
  return bytes;
}

/** Whether `text` takes at most so many bytes. */
export function fitsUtf8(text: string, bytesMax: number): boolean {
  // A UTF-16 unit takes at most three bytes, so short text needs no exact count.
  return text.length * 3 <= bytesMax || utf8Length(text) <= bytesMax;
}

function shortLength(text: string): number {
  let bytes = text.length;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    if (code < 0x80) continue;
    bytes += code < 0x800 ? 1 : 2;
    if (code < 0xd800 || code > 0xdbff) continue;
    const next = text.charCodeAt(index + 1);
    // A surrogate pair takes 4 bytes for its 2 code units.
    if (next >= 0xdc00 && next <= 0xdfff) index += 1;
  }
  return bytes;
}

/** ASCII strings of up to this many bytes are decoded in a loop. */
const shortBytes = 32;
/** Scratch arrays for the character codes of short strings, one for each length. */
const units: number[][] = [];

/** Decodes `bytes[start, end)` as UTF-8. The range must be within bounds. */
export function decodeUtf8(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length <= shortBytes) {
    const codes = (units[length] ??= new Array<number>(length).fill(0));
    let seen = 0;
    for (let index = 0; index < length; index += 1) seen |= codes[index] = bytes[start + index]!;
    // Build the string in one step: V8 keeps a concatenation as a rope, which is slower and larger.
    if (seen < 0x80) return String.fromCharCode(...codes);
  }
  return textDecoder.decode(bytes.subarray(start, end));
}
