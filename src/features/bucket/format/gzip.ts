/** Compression, whose checksum also reveals a damaged object. */
import { promisify } from "node:util";
import { constants, gunzip, gunzipSync, gzip, gzipSync } from "node:zlib";

export interface Gzip {
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  /** Rejects if the bytes are damaged or cut short. */
  decompress(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Higher levels take several times as long, and save little. A usual block takes one trip to a thread. */
const options = { level: constants.Z_BEST_SPEED, chunkSize: 320 * 1024 };

/** Works in Node's thread pool, beside the calls. */
export const threadedGzip: Gzip = {
  compress: async (bytes) => plain(await promisify(gzip)(bytes, options)),
  decompress: async (bytes) => plain(await promisify(gunzip)(bytes, options)),
};

/** Takes no turn of the real event loop, as virtual time requires. */
export const blockingGzip: Gzip = {
  compress: (bytes) => Promise.resolve(bytes).then((raw) => plain(gzipSync(raw, options))),
  decompress: (bytes) => Promise.resolve(bytes).then((zip) => plain(gunzipSync(zip, options))),
};

/** A `Buffer`'s `slice` does not copy, which decoders rely on. */
function plain({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
