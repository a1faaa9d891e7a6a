/**
 * The causal context of an operation: for each other writer, the highest sequence number that it
 * had seen. Operations that replace or remove something carry it, so that they do not affect
 * concurrent writes. An operation has always seen its own writer's earlier commits, so those are
 * never listed, and with one writer at a time the list is empty.
 */
import type { WriterId } from "../../model/ids.ts";
import type { CausalVector } from "./causal-vector.ts";

/**
 * The latest commit that an operation had seen of each writer, as flat (writer, sequence) pairs.
 */
export type Seen = readonly number[];

export const nothingSeen: Seen = [];

/** The sequence number that `seen` lists for `writer`, or 0 if it lists none. */
export function seenUpTo(seen: Seen, writer: WriterId): number {
  for (let index = 0; index < seen.length; index += 2) {
    if (seen[index] === writer) return seen[index + 1]!;
  }
  return 0;
}

/** The writers of `a` and `b`, each with the higher of its sequence numbers. */
export function joinSeen(a: Seen, b: Seen): Seen {
  let joined = a.slice();
  for (let index = 0; index < b.length; index += 2) {
    let at = 0;
    while (at < joined.length && joined[at] !== b[index]) at += 2;
    // Unlike `push`, `concat` reserves no spare room in a list that may be kept for long.
    if (at === joined.length) joined = joined.concat(b[index]!, b[index + 1]!);
    else joined[at + 1] = Math.max(joined[at + 1]!, b[index + 1]!);
  }
  return joined;
}

/** The part of `seen` that `vector` includes (or, with `covered` false, the part that it does not). */
export function seenPart(seen: Seen, vector: CausalVector, covered: boolean): Seen {
  if (seen.length === 0) return seen;
  const part: number[] = [];
  for (let index = 0; index < seen.length; index += 2) {
    if (vector.includes(seen[index]!, seen[index + 1]!) === covered) {
      part.push(seen[index]!, seen[index + 1]!);
    }
  }
  return part;
}

/** The (writer, sequence) pairs of `vector`, except the pair of `writer` itself. */
export function seenByAll(vector: Pick<CausalVector, "pairs">, writer: WriterId): Seen {
  const { pairs } = vector;
  if (pairs.length === 0 || (pairs.length === 2 && pairs[0] === writer)) return nothingSeen;
  const seen: number[] = [];
  for (let index = 0; index < pairs.length; index += 2) {
    if (pairs[index] !== writer) seen.push(pairs[index]!, pairs[index + 1]!);
  }
  return seen;
}

/** The commit that removes or overwrites something, and the earlier commits that it had seen. */
export interface Removal {
  readonly writer: WriterId;
  /**
   * The sequence number of the removing commit, which has seen all earlier commits of its writer.
   */
  readonly sequence: number;
  readonly seen: Seen;
  /**
   * For the counters being removed, the totals that the removing commit had seen other writers add,
   * keyed by `floorKey`. Only these amounts are subtracted, so concurrent additions survive.
   */
  readonly floors: ReadonlyMap<string, number> | undefined;
}

/** Whether the removing commit had seen commit number `sequence` of `writer`. */
export function isSeen(removal: Removal, writer: WriterId, sequence: number): boolean {
  if (writer === removal.writer) return sequence < removal.sequence;
  return removal.seen.length > 0 && seenUpTo(removal.seen, writer) >= sequence;
}

export function floorKey(path: readonly string[], writer: WriterId, first: number): string {
  return JSON.stringify([writer, first, ...path]);
}
