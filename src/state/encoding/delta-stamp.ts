/**
 * Reads only the timestamp of an encoded commit, to compare clocks without decoding the rest. Runs
 * for every received commit, so it allocates nothing.
 */
import type { HybridTime } from "../../model/time.ts";

const varintBytesMax = 8;

/** The timestamp in an encoded commit, or 0 if the commit is malformed. */
export function stampOf(delta: Uint8Array): HybridTime {
  // Skip the version and the incarnation (see `delta-bytes.ts`).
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
