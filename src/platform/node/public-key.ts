import { createPublicKey, type KeyObject } from "node:crypto";

/** The public key of a PEM text with a key or a certificate. @throws Error for anything else */
export function publicKeyOf(pem: string): KeyObject {
  return createPublicKey(pem);
}
