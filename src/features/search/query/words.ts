/**
 * Splits a text into the words that an index holds, and what a person has typed into terms to look up.
 *
 * - Words that only punctuation separates count both apart and joined, so "Spider-Man" finds
 *   "spider man" and "spiderman", and they find it.
 * - In a script without spaces, a word may begin anywhere. So the index holds a *window* of a few
 *   characters from each position, like a suffix array of bounded depth.
 */
import { unspaced } from "./characters.ts";
import { asKeystrokes, fold } from "./folding.ts";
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

/** A stretch of unspaced script with any gaps in it, or else words with punctuation between them. */
const piece = new RegExp(`([${unspaced}][${unspaced} -]*)|[^${unspaced} -][^${unspaced} ]*`, "gu");
/** The punctuation of "1.5" and "1/2" does not join, whereas that of "20,000" does. */
const betweenNumbers = /(?<=\d)-(?=\d)(?!\d{3})/g;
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
  let count = 0;
  for (const { parts, isUnspaced } of piecesOf(text)) {
    const joined = parts.join("");
    if (!isUnspaced && parts.length > 1) words.add(cut(joined));
    for (const word of isUnspaced ? windowsOf(joined) : parts) {
      if (++count > wordLimits.indexWordsMax) return undefined;
      words.add(cut(word));
    }
  }
  return sortTexts([...words]);
}

/** Returns the distinct terms of a typed text. The longest, which tend to be rare, come first. */
export function termsOf(typed: string): readonly Term[] {
  const terms = [...piecesOf(typed)].flatMap(({ parts, isUnspaced }, at, { length }) =>
    isUnspaced ? parts.flatMap(unspacedTerms) : spacedTerms(parts, at === length - 1),
  );
  const distinct = new Map(terms.map((term) => [JSON.stringify(term), term]));
  return [...distinct.values()].sort(([a], [b]) => b!.text.length - a!.text.length);
}

function* piecesOf(text: string): Generator<{ parts: string[]; isUnspaced: boolean }> {
  for (const match of fold(text).replace(betweenNumbers, " ").matchAll(piece))
    yield { parts: match[0].match(/[^ -]+/g)!, isUnspaced: match[1] !== undefined };
}

function spacedTerms(parts: readonly string[], isUnfinished: boolean): Term[] {
  const joined = { text: cut(parts.join("")), isPrefix: isUnfinished };
  return parts.map(cut).map((text, at) => {
    const part = { text, isPrefix: isUnfinished && at === parts.length - 1 };
    const coversJoined = part.isPrefix ? joined.text.startsWith(text) : joined.text === text;
    return coversJoined ? [part] : [part, joined];
  });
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
