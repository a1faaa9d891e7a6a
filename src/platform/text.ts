/**
 * Turns users' bytes into text, for files and requests alike. It follows the Encoding Standard
 * (https://encoding.spec.whatwg.org/#decode): a byte-order mark decides the encoding, and nothing is
 * guessed. The decoder of Node.js neither follows a mark nor, in all versions, knows windows-1252.
 */
import { getBOMEncoding, TextDecoder } from "@exodus/bytes/encoding-lite.js";

export interface Decoding {
  /** The encoding of bytes that have no byte-order mark. @default "utf-8" */
  readonly encoding?: string | undefined;
  /** Whether invalid bytes become U+FFFD instead of an error. @default false */
  readonly isLenient?: boolean;
}

/** @throws TypeError for invalid bytes */
export function textOf(bytes: Uint8Array, decoding?: Decoding): string {
  return decoderFor(bytes, decoding).decode(bytes);
}

/**
 * Returns the decoder for a text that arrives in pieces.
 * @param start at least the first three bytes, which may be a byte-order mark
 * @throws RangeError for an unknown encoding
 */
export function decoderFor(start: Uint8Array, { encoding, isLenient = false }: Decoding = {}) {
  return new TextDecoder(getBOMEncoding(start) ?? encoding, { fatal: !isLenient });
}
