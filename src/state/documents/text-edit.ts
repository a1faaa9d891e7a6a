/**
 * A plain edit of a text: what was removed and inserted, with the surrounding text. It can be
 * applied to a later version of the text after the edited document has been replaced
 * (`./fresh-document.ts`), much as `patch` does with a changed file. Inserted text is always kept,
 * whatever has happened at that position; text is removed only if it is unchanged.
 */

export interface TextEdit {
  readonly index: number;
  readonly removed: string;
  readonly inserted: string;
  /** The text just before the edit, used to find its position again. */
  readonly before: string;
  readonly after: string;
}

/**
 * Where an edit inserts and deletes in the current text, which may have changed since the edit was
 * made.
 */
export interface Replacement {
  /** The position at which to insert the new text. */
  readonly index: number;
  /** The [from, to) ranges to remove from the text, from right to left. */
  readonly removed: readonly (readonly [number, number])[];
}

/** The amount of surrounding text stored on each side of an edit, in UTF-16 code units. */
export const contextLength = 32;
/**
 * An edit's position is found by searching for ever shorter parts of the text that surrounded it.
 * This is the shortest length that is tried.
 */
const contextLengthMin = 4;

/** Finds where an edit belongs in `text`, and what it removes there. */
export function placeEdit(text: string, edit: TextEdit): Replacement {
  const { index, removed, before, after } = edit;
  const whole = findNearest(text, before + removed + after, index - before.length);
  if (whole >= 0) {
    const from = whole + before.length;
    return { index: from, removed: pieces([from, from + removed.length]) };
  }
  const from = endOfBefore(text, before, index);
  if (removed === "") {
    const to = from ?? startOfAfter(text, after, index, 0);
    return { index: to ?? guess(text, index), removed: [] };
  }
  const to = startOfAfter(text, after, (from ?? index) + removed.length, from ?? 0);
  // Both contexts are gone, so remove nothing: any matching text was written by others.
  if (from === undefined && to === undefined) return { index: guess(text, index), removed: [] };
  return removeWhatIsLeft(text, edit, from, to);
}

/**
 * Guesses the position of an edit whose surrounding text can no longer be found. Returns its old
 * index or, if that is inside a word, the end of the word.
 */
function guess(text: string, index: number): number {
  if (index === 0 || index >= text.length) return Math.min(index, text.length);
  const word = /^[\p{L}\p{M}\p{N}]+/u.exec(text.slice(index - 1, index + contextLength));
  return word === null ? index : index - 1 + word[0].length;
}

/**
 * Places a removal whose text was edited concurrently. The unchanged beginning and end are removed,
 * and the changed middle stays.
 */
function removeWhatIsLeft(
  text: string,
  { index, removed }: TextEdit,
  from = Math.min(index, text.length),
  to = Math.min(text.length, from + removed.length),
): Replacement {
  const most = Math.min(removed.length, to - from);
  let head = 0;
  while (head < most && text[from + head] === removed[head]) head += 1;
  let tail = 0;
  while (tail < most - head && text[to - 1 - tail] === removed[removed.length - 1 - tail])
    tail += 1;
  // One half of a surrogate pair does not count as common text.
  if (cutsPair(text, from + head)) head -= 1;
  if (cutsPair(text, to - tail)) tail -= 1;
  return { index: from, removed: pieces([to - tail, to], [from, from + head]) };
}

export function cutsPair(text: string, at: number): boolean {
  return at > 0 && (text.codePointAt(at - 1) ?? 0) > 0xffff;
}

function pieces(...all: readonly (readonly [number, number])[]): Replacement["removed"] {
  return all.filter(([from, to]) => to > from);
}

/** Finds an edit's left context in `text`, and returns where it ends; `undefined` if it is gone. */
function endOfBefore(text: string, before: string, near: number): number | undefined {
  if (before === "") return 0;
  for (const length of lengthsOf(before)) {
    const part = before.slice(-length);
    const at = findNearest(text, part, near - length);
    if (at >= 0) return at + length;
  }
  return undefined;
}

/**
 * Finds an edit's right context in `text`, and returns where it starts; `undefined` if it is gone.
 */
function startOfAfter(text: string, after: string, near: number, min: number): number | undefined {
  if (after === "") return text.length;
  for (const length of lengthsOf(after)) {
    const at = findNearest(text, after.slice(0, length), near, min);
    if (at >= 0) return at;
  }
  return undefined;
}

function lengthsOf(context: string): readonly number[] {
  const lengths = [context.length];
  for (let length = context.length; length > contextLengthMin; lengths.push(length))
    length = Math.max(contextLengthMin, length >> 1);
  return lengths;
}

/** The occurrence of `part` nearest to `near`, not before `min`; −1 if there is none. */
function findNearest(text: string, part: string, near: number, min = 0): number {
  const at = Math.max(min, near);
  const later = text.indexOf(part, at);
  const earlier = at < min ? -1 : text.lastIndexOf(part, at);
  if (earlier < min) return later;
  return later < 0 || at - earlier <= later - at ? earlier : later;
}
