import { crc32 } from "node:zlib";

/** The CRC-32 of the concatenated chunks, as `DiskLog.readSync` expects it. */
export function crcOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((crc, chunk) => (chunk.length === 0 ? crc : crc32(chunk, crc)), 0);
}
