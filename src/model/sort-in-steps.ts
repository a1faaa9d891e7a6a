/** Selects and sorts a long list in steps, so that the keys of a large partition hold up no call. */

/** How many items a step deals with, which takes a few milliseconds. */
const stepItems = 4_096;

interface TextOrder {
  compare(a: string, b: string): number;
  /** Sorts in place, in the order of `compare`. */
  sort(texts: string[]): string[];
}

const byCodeUnit: TextOrder = {
  compare: (a, b) => (a < b ? -1 : 1),
  sort: (texts) => texts.sort(),
};

/** A merge sort, which yields wherever the caller may pause. A short list needs no pause. */
export function* sortInSteps(
  texts: readonly string[],
  isWanted: (text: string) => boolean,
  order = byCodeUnit,
): Generator<void, string[]> {
  if (texts.length <= stepItems) return order.sort(texts.filter(isWanted));
  const middle = texts.length >>> 1;
  const left = yield* sortInSteps(texts.slice(0, middle), isWanted, order);
  yield;
  const right = yield* sortInSteps(texts.slice(middle), isWanted, order);
  const merged = new Array<string>(left.length + right.length);
  for (let at = 0, a = 0, b = 0; at < merged.length; at++) {
    const isLeft =
      b === right.length || (a < left.length && order.compare(left[a]!, right[b]!) < 0);
    merged[at] = isLeft ? left[a++]! : right[b++]!;
    if (at % (8 * stepItems) === 0) yield;
  }
  return merged;
}
