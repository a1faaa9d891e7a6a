/** Helpers for reading HTTP request bodies, shared by all kinds of server. */
import { LatticeError } from "../model/error.ts";
import { decoderFor, textOf } from "../platform/text.ts";

/** How much of a body is decoded at a time to check it. */
const checkedBytes = 64 * 1024;
const byteOrderMark = [0xef, 0xbb, 0xbf];
const lineFeed = 0x0a;

/**
 * Decodes a request body as text.
 * @throws LatticeError `invalid_argument` unless it is valid UTF-8, or UTF-16 with a byte-order mark
 */
export function bodyText(body: Uint8Array): string {
  try {
    return textOf(body);
  } catch (error) {
    throw notText(error);
  }
}

/**
 * Splits a request body into lines. They stay bytes, because a long one might not fit in the heap.
 * @throws LatticeError `invalid_argument` unless the body is valid UTF-8
 */
export function bodyLines(body: Uint8Array): Uint8Array[] {
  const checker = decoderFor(body);
  if (checker.encoding !== "utf-8") throw notText();
  try {
    for (let at = 0; at < body.length; at += checkedBytes)
      checker.decode(body.subarray(at, at + checkedBytes), { stream: true });
    checker.decode();
  } catch (error) {
    throw notText(error);
  }
  const lines: Uint8Array[] = [];
  let from = byteOrderMark.every((byte, at) => body[at] === byte) ? byteOrderMark.length : 0;
  for (let to; (to = body.indexOf(lineFeed, from)) >= 0; from = to + 1)
    lines.push(body.subarray(from, to));
  lines.push(body.subarray(from));
  return lines;
}

function notText(cause?: unknown): LatticeError {
  return new LatticeError("invalid_argument", "the body is not UTF-8", { cause });
}

export function bodyTooLarge(bytesMax: number): LatticeError {
  return new LatticeError("too_large", `the body has more than ${bytesMax} bytes`);
}

/** Concatenates chunks. A single chunk is returned without being copied. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  if (chunks.length === 1) return chunks[0]!;
  const whole = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}
