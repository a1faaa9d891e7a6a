/** Converts decoding errors into a `LatticeError` with the code `incompatible`. */
import { MalformedBytes } from "../../codec/malformed.ts";
import { LatticeError } from "../../model/error.ts";

/**
 * Runs the decoder `read`.
 * @throws LatticeError `incompatible`, naming `what`, if the bytes are malformed
 */
export function decoding<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const isKnown = cause instanceof MalformedBytes || cause instanceof LatticeError;
    if (!isKnown) throw cause;
    throw new LatticeError(
      "incompatible",
      `${what} cannot be read: ${cause.message}; it is damaged or from another version`,
      { cause },
    );
  }
}

/** Throws the error for malformed bytes, which `decoding` turns into a `LatticeError`. */
export function malformed(problem: string): never {
  throw new MalformedBytes(problem);
}
