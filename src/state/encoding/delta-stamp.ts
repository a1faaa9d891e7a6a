/**
 * Reads only the stamp of an encoded commit, to compare clocks without decoding the rest. Runs for
 * every received commit, so it allocates nothing.
 */
import type { HybridTime } from "../../model/time.ts";

const varintBytesMax = 8;

/** @param delta a commit's body; returns 0 if it is malformed */
export function stampOf(delta: Uint8Array): HybridTime {
  // After the version and the incarnation: see `delta-bytes.ts`.
  let at = 1;
  while (at < delta.length && delta[at]! >= 0x80) at += 1;
  at += 1;
  let time = 0;
  let scale = 1;
  for (let index = 0; index < varintBytesMax && at < delta.length; index += 1) {
    const byte = delta[at]!;
    time += (byte & 0x7f) * scale;
    if (byte < 0x80) return time;
    scale *= 0x80;
    at += 1;
  }
  return 0;
}
