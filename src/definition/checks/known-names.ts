/**
 * Refuses unknown names, and suggests the most similar known one, because most are typing mistakes.
 */
import { LatticeError } from "../../model/error.ts";
import { shortened } from "../../model/shown.ts";

/** Names longer than this get no spelling suggestion, since no valid name is that long. */
const suggestionLengthMax = 128;

/**
 * Checks that every name in `given` is in `known`.
 * @throws LatticeError `invalid_argument` for the first unknown name
 */
export function checkKnownNames(
  where: string,
  what: string,
  given: readonly string[],
  known: readonly string[],
): void {
  for (const name of given) {
    if (known.includes(name)) continue;
    throw new LatticeError(
      "invalid_argument",
      `${where}: unknown ${what} ${quote(name)}${didYouMean(name, known)}; ` +
        `known: ${known.join(", ")}`,
    );
  }
}

/**
 * Returns a spelling suggestion such as `" (did you mean 'add'?)"`, or "" if nothing is similar.
 */
export function didYouMean(name: string, known: readonly string[]): string {
  let best = "";
  let bestDistance = Math.max(1, Math.floor(name.length / 3)) + 1;
  for (const candidate of known) {
    const distance = editDistance(name.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best === "" ? "" : ` (did you mean '${best}'?)`;
}

/** A name in a form safe to print: shortened, and without control characters. */
export function quote(name: string): string {
  const shown = shortened(name, 64);
  return `'${shown.replaceAll(/\p{Cc}/gu, "?")}'`;
}

/** Levenshtein distance (1966), with a swap of two neighbours as one edit (Damerau 1964). */
function editDistance(a: string, b: string): number {
  if (Math.max(a.length, b.length) > suggestionLengthMax) return Infinity;
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      const substituted = last[j - 1]! + (isSame ? 0 : 1);
      let least = Math.min(last[j]! + 1, row[j - 1]! + 1, substituted);
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (isSwapped) least = Math.min(least, beforeLast[j - 2]! + 1);
      row.push(least);
    }
    [beforeLast, last] = [last, row];
  }
  return last[b.length]!;
}
