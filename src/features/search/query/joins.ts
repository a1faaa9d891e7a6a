/**
 * Decides which neighbouring parts of a run, such as "Wi-Fi/Bluetooth", also count as one word. The
 * index and the typed text follow the same rules, so either may have punctuation that the other lacks.
 *
 * Digits need care: "AB-12-34" is a code that people also type as "ab1234", but "1.5" is not "15".
 */
import { marks } from "./folding.ts";

/** The most parts in a join, unless it is a whole run. This keeps the index linear in the text. */
export const joinedPartsMax = 8;

/** Folded words that only punctuation separates, or the spaces between groups of digits. */
export interface Run {
  readonly parts: readonly string[];
  /** What stands between each part and the next. */
  readonly gaps: readonly Gap[];
}

interface Gap {
  readonly length: number;
  /** A join across this gap must be a code of at least this length. 0 allows any join. */
  readonly codeLengthMin: number;
  /** Whether the gap is within "U.S.A." or "1,500,000", which hold no "sa" or "500000". */
  readonly isTight: boolean;
}

/** The indexes of the first and the last of some neighbouring parts. */
export type Join = readonly [first: number, last: number];

/** How long a code must be, as written and up to its last digit, to be told from a number. */
const codeLengthsMin = {
  /** "A1-2". */
  afterLetters: 4,
  /** "12-34" and "1-2-3", but not the score "3-1". */
  withHyphens: 5,
  /** "12.34.56" and "1/2/2026", but not "1.2.3" or "15/16". */
  withOtherMarks: 8,
  /** "030 1234567", but not "2019 2020". */
  withSpaces: 11,
} as const;

const separator = new RegExp(`([ ${marks}]+)`);
const digit = /\d/;

/** @param text folded text that begins with a word */
export function runOf(text: string): Run {
  if (!separator.test(text)) return { parts: [text], gaps: [] };
  const pieces = text.split(separator);
  if (pieces.at(-1) === "") pieces.length -= 2;
  const parts = pieces.filter((_, at) => at % 2 === 0);
  const gaps = parts.slice(1).map((after, at) => {
    const [before, mark] = [parts[at]!, pieces[2 * at + 1]!];
    const isRepeated = pieces[2 * at - 1] === mark || pieces[2 * at + 3] === mark;
    return {
      length: mark.length,
      codeLengthMin: codeLengthMinOf(before, mark, after, isRepeated),
      isTight: isRepeated && isTight(before, mark, after),
    };
  });
  return { parts, gaps };
}

/** Yields the joins that always count: the longest that leave numbers such as "1.5" apart. */
export function* mainJoins({ parts, gaps }: Run): Generator<Join> {
  for (let first = 0, last = 0; last < parts.length; last++) {
    if (gaps[last]?.codeLengthMin === 0) continue;
    if (last > first) yield [first, last];
    first = last + 1;
  }
}

/**
 * Yields the joins of `partCount` parts. A run that is longer than `joinedPartsMax` comes whole with
 * its pairs.
 */
export function* joinsOf(run: Run, partCount: number): Generator<Join> {
  const { length } = run.parts;
  if (partCount === 2 && length > joinedPartsMax && isWord(run, 0, length - 1))
    yield [0, length - 1];
  for (let first = 0, last = partCount - 1; last < length; first++, last++)
    if (isWord(run, first, last)) yield [first, last];
}

function isWord({ parts, gaps }: Run, first: number, last: number): boolean {
  if (gaps[first - 1]?.isTight === true || gaps[last]?.isTight === true) return false;
  let needed = 0;
  for (let at = first; at < last; at++) needed = Math.max(needed, gaps[at]!.codeLengthMin);
  for (let at = first, offset = 0; needed > 0 && at <= last; at++) {
    if (digit.test(parts[at]!.slice(Math.max(0, needed - offset - 1)))) return true;
    offset += parts[at]!.length + (gaps[at]?.length ?? 0);
  }
  return needed === 0;
}

/** @param isRepeated whether the same mark also stands on the other side of one of the two parts */
function codeLengthMinOf(before: string, mark: string, after: string, isRepeated: boolean): number {
  if (mark.includes(" ")) return codeLengthsMin.withSpaces;
  // Three digits after a mark are no fraction as a rule: "20,000", "555.123.4567".
  const mayBeNumber = mark.length === 1 && digit.test(before.at(-1)!) && /^\d(?!\d\d)/.test(after);
  if (!mayBeNumber) return 0;
  if (mark === "-")
    return digit.test(before[0]!) ? codeLengthsMin.withHyphens : codeLengthsMin.afterLetters;
  const isDecimal = mark === "," || (mark !== "/" && !isRepeated);
  return isDecimal ? Infinity : codeLengthsMin.withOtherMarks;
}

function isTight(before: string, mark: string, after: string): boolean {
  const isShort = before.length + after.length <= 6;
  return isShort && /^(?:\D\.\D|\d{1,3}[.,]\d{3})$/.test(before + mark + after);
}
