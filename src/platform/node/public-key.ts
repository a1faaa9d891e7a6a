import { createPublicKey, type KeyObject } from "node:crypto";

/**
 * Extracts the public key from a PEM-encoded key or certificate.
 * @throws Error if `pem` is neither
 */
export function publicKeyOf(pem: string): KeyObject {
  return createPublicKey(pem);
}
