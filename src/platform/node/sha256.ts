import { hash } from "node:crypto";

/** The SHA-256 hash of a string or bytes, as 64 hexadecimal digits. */
export function sha256(data: string | Uint8Array): string {
  return hash("sha256", data);
}
