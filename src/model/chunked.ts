/**
 * Bytes in one array, or in several *chunks* that stand for their concatenation. An entity with
 * tables is encoded with each page as a chunk, because copying all pages into one array would block
 * the event loop. Chunks are shared, and must never be changed.
 */
export type Chunked = Uint8Array | readonly Uint8Array[];

export function chunksOf(bytes: Chunked): readonly Uint8Array[] {
  return bytes instanceof Uint8Array ? [bytes] : bytes;
}

export function lengthOf(bytes: Chunked): number {
  if (bytes instanceof Uint8Array) return bytes.length;
  return bytes.reduce((length, chunk) => length + chunk.length, 0);
}
