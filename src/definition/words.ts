/** `words(read)` marks a value of an index as text for a search box. Only nodes split it into words. */
import { invalid } from "./checks/options.ts";

/** The texts that a function made by `words` returns. The property exists only for the compiler. */
export type Words = readonly string[] & { readonly "~words": true };

/**
 * Indexes the words of one or several texts, for the condition `{ words: typed }`. All typed words
 * must occur, and the last may be unfinished. Case, accents and punctuation do not matter. There is
 * no ranking or stemming.
 *
 * The words are not in a match's `values`, and a search cannot sort or group by them. A write that gives a
 * key over 524,288 characters or 50,000 words fails with `too_large`. In scripts without spaces, each
 * character counts as a word.
 * @throws LatticeError `invalid_argument` for anything but a function
 * @example
 * ```ts
 * import { crdt, defineFunction, words } from "latticework";
 * import { startNode } from "latticework/node";
 *
 * const film = defineFunction({
 *   state: { title: crdt.register(""), plot: crdt.register("") },
 *   index: { text: words((state) => [state.title.value, state.plot.value]) },
 * });
 * const node = await startNode({ functions: { film } });
 * console.log(await node.find("film", { text: { words: "oceans elev" } }).page());
 * ```
 */
export function words<S>(
  read: (state: S) => string | null | undefined | readonly (string | null | undefined)[],
): (state: S) => Words {
  if (typeof read !== "function") throw invalid("words", "takes a function of the state");
  const texts = (state: S): readonly string[] => [read(state)].flat().map((text) => text ?? "");
  return Object.assign(texts as (state: S) => Words, { "~words": true, "~wrapped": read });
}

/** Whether a function of an index was made by `words`, of this copy of the package or another. */
export function holdsWords(compute: unknown): boolean {
  return typeof compute === "function" && "~words" in compute;
}
