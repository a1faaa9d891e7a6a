/**
 * Splits a text into the words that an index holds, and what a person has typed into terms to look up.
 *
 * - Words that only punctuation separates count both apart and joined, so "Spider-Man" finds
 *   "spider man" and "spiderman", and they find it. `joins.ts` decides which parts are joined.
 * - In a script without spaces, a word may begin anywhere. So the index holds a *window* of a few
 *   characters from each position, like a suffix array of bounded depth.
 */
import { unspaced } from "./characters.ts";
import { asKeystrokes, fold, marks } from "./folding.ts";
import { joinedPartsMax, joinsOf, mainJoins, runOf, type Join, type Run } from "./joins.ts";
import { sortTexts } from "./order.ts";

/** These are not in `model/limits.ts`, which every browser loads. */
export const wordLimits = {
  /** The maximum number of words in an indexed text. Repeats count, because splitting takes time. */
  indexWordsMax: 50_000,
  /** The maximum number of different words in a `words` condition, or of values in an `all`. */
  searchTermsMax: 256,
  searchTextLengthMax: 4_096,
} as const;

/** Longer words are compared by this many of their first characters. */
const wordLengthMax = 64;
const windowLength = 6;
/** V8 copies a shorter slice of a string. A longer one keeps the whole string in memory. */
const sharedSliceMin = 13;

/** The most joins in one text besides its main ones. All pairs and triples of any text fit. */
const joinsMax = 2 * wordLimits.indexWordsMax;

/** A stretch of unspaced script with any gaps in it, or else a run (`joins.ts`). */
const piece = new RegExp(
  `([${unspaced}][${unspaced} ${marks}]*)|` +
    `[^${unspaced} ${marks}](?:[^${unspaced} ]|(?<=\\d-?) (?=-?\\d))*`,
  "gu",
);
const unspacedPart = new RegExp(`[^ ${marks}]+`, "g");
const withinSyllable = /[\u1160-\u11ff]/;

export interface Spelling {
  readonly text: string;
  /** Whether any word that begins with `text` will do. */
  readonly isPrefix: boolean;
}

/** One typed word. A match has one of these spellings, and no word fits two of them. */
export type Term = readonly Spelling[];

/** Returns the distinct words of a text in order, or `undefined` if the text has too many. */
export function wordsOf(text: string): readonly string[] | undefined {
  const words = new Set<string>();
  const longRuns: Run[] = [];
  let count = 0;
  for (const [written, stretch] of fold(text).matchAll(piece)) {
    const run = stretch === undefined ? runOf(written) : undefined;
    for (const word of run?.parts ?? windowsOf(written.match(unspacedPart)!.join(""))) {
      if (++count > wordLimits.indexWordsMax) return undefined;
      words.add(cut(word));
    }
    if (run === undefined || run.parts.length === 1) continue;
    longRuns.push(run);
    for (const join of mainJoins(run)) words.add(wordOf(run, join));
  }
  let joinCount = 0;
  for (const [run, join] of allJoins(longRuns)) {
    if (++joinCount > joinsMax) break;
    words.add(wordOf(run, join));
  }
  return sortTexts([...words]);
}

/** Returns the distinct terms of a typed text. The longest, which tend to be rare, come first. */
export function termsOf(typed: string): readonly Term[] {
  const folded = fold(typed);
  // Joins multiply the spellings to look up, and make a repeated part a new term in each place.
  // So a text that could exceed the limit of terms gets only its main joins.
  const isShort = folded.length <= wordLimits.searchTermsMax;
  const terms = [...folded.matchAll(piece)].flatMap(([written, stretch], at, { length }) => {
    if (stretch !== undefined) return written.match(unspacedPart)!.flatMap(unspacedTerms);
    const run = runOf(written);
    const others = isShort ? Array.from(allJoins([run]), ([, join]) => join) : [];
    return spacedTerms(run, [...mainJoins(run), ...others], at === length - 1);
  });
  const distinct = new Map(terms.map((term) => [JSON.stringify(term), term]));
  return [...distinct.values()].sort(([a], [b]) => b!.text.length - a!.text.length);
}

/** Yields the joins of some runs, those of fewer parts first. */
function* allJoins(runs: readonly Run[]): Generator<readonly [Run, Join]> {
  for (let partCount = 2; partCount <= joinedPartsMax; partCount++) {
    for (const run of runs) {
      if (run.parts.length < partCount) continue;
      for (const join of joinsOf(run, partCount)) yield [run, join];
    }
  }
}

function wordOf({ parts }: Run, [first, last]: Join): string {
  let word = "";
  // A code point takes at most two units, so the parts beyond that would be cut off.
  for (let at = first; at <= last && word.length < 2 * wordLengthMax; at++) word += parts[at]!;
  return cut(word);
}

/** Each part is a term, which is met by the part itself or by any join that contains it. */
function spacedTerms(run: Run, joins: Iterable<Join>, isUnfinished: boolean): Term[] {
  const spellingOf = (join: Join): Spelling => ({
    text: wordOf(run, join),
    isPrefix: isUnfinished && join[1] === run.parts.length - 1,
  });
  const terms = run.parts.map((_, at) => [spellingOf([at, at])]);
  for (const join of joins) {
    const spelling = spellingOf(join);
    for (let at = join[0]; at <= join[1]; at++) {
      if (terms[at]!.some((known) => covers(known, spelling))) continue;
      terms[at] = [...terms[at]!.filter((known) => !covers(spelling, known)), spelling];
    }
  }
  return terms;
}

/** Whether every word that fits `narrow` also fits `wide`. */
function covers(wide: Spelling, narrow: Spelling): boolean {
  if (wide.isPrefix) return narrow.text.startsWith(wide.text);
  return !narrow.isPrefix && narrow.text === wide.text;
}

/** The last windows are left out, since each only repeats the end of the one before. */
function unspacedTerms(run: string): Term[] {
  return [...windowsOf(run)]
    .filter((text, at, all) => all[at - 1]?.endsWith(text) !== true)
    .map((text) => [{ text, isPrefix: true }]);
}

function* windowsOf(run: string): Generator<string> {
  let at = 0;
  for (const character of run) {
    if (at === 0 || !withinSyllable.test(character))
      yield startOf(asKeystrokes(run.slice(at, at + 2 * windowLength)), windowLength);
    at += character.length;
  }
}

function cut(word: string): string {
  return word.length < sharedSliceMin ? word : startOf(word, wordLengthMax);
}

/** Copies the first `count` code points of a text. */
function startOf(text: string, count: number): string {
  return Array.from(text.slice(0, 2 * count))
    .slice(0, count)
    .join("");
}
