/** Makes ids from parts. The hash is SHA-256, because callers choose some parts and must not find collisions. */
import { sha256 } from "../../platform/node/sha256.ts";

const idBytes = 16;

/** Hashes the parts into an id of 32 hexadecimal digits. */
export function idOf(parts: readonly (string | number)[]): string {
  return sha256(JSON.stringify(parts)).slice(0, 2 * idBytes);
}
