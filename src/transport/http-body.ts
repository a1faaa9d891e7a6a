/** Helpers for reading HTTP request bodies, shared by all kinds of server. */
import { LatticeError } from "../model/error.ts";

const decoder = new TextDecoder("utf-8", { fatal: true });

/**
 * Decodes a request body as text.
 * @throws LatticeError `invalid_argument` unless it is valid UTF-8
 */
export function bodyText(body: Uint8Array): string {
  try {
    return decoder.decode(body);
  } catch (error) {
    throw new LatticeError("invalid_argument", "the body is not UTF-8", { cause: error });
  }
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
