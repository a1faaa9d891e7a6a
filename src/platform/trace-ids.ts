/**
 * Generates ids for tracing from a dedicated random number generator, real or simulated. The ids
 * are not secret.
 */
import type { Random } from "../model/random.ts";
import type { TraceIds } from "./platform.ts";

const digitsPerDraw = 8;
const digitCodes = /* @__PURE__ */ Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));

export function traceIdsFrom(random: Random): TraceIds {
  return {
    // Almost every handler that makes a call needs ids, and joining their digits would be slow.
    hex(digits) {
      const codes = new Array<number>(digits);
      for (let at = 0, drawn = 0; at < digits; at += 1, drawn <<= 4) {
        if (at % digitsPerDraw === 0) drawn = (random() * 2 ** 32) | 0;
        codes[at] = digitCodes[drawn >>> 28]!;
      }
      return String.fromCharCode(...codes);
    },
  };
}
