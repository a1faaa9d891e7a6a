/**
 * Generates ids for tracing from a dedicated random number generator, real or simulated. The ids
 * are not secret.
 */
import type { Random } from "../model/random.ts";
import type { TraceIds } from "./platform.ts";

const digitsPerDraw = 8;
/**
 * A lookup table of "00" to "ff" for formatting trace ids. Speed matters, because almost every
 * handler that makes a call generates such ids.
 */
const bytes = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

export function traceIdsFrom(random: Random): TraceIds {
  return {
    hex(digits) {
      let id = "";
      for (let made = 0; made < digits; made += digitsPerDraw) {
        const drawn = Math.floor(random() * 2 ** 32);
        id += bytes[drawn >>> 24]! + bytes[(drawn >>> 16) & 255]!;
        id += bytes[(drawn >>> 8) & 255]! + bytes[drawn & 255]!;
      }
      return id;
    },
  };
}
