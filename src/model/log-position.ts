/**
 * Positions in a partition's commit log. They record what a caller has seen, so that it is never
 * shown older state.
 */
import type { PartitionId } from "./ids.ts";
import { compareTerms, type Term } from "./term.ts";

export interface LogPosition {
  readonly term: Term;
  /** The position within the term of the newest commit seen; 0 is the term's initial snapshot. */
  readonly position: number;
}

/** The log position of one partition that a reply reflects. */
export interface SeenPosition {
  readonly partition: PartitionId;
  readonly mark: LogPosition;
}

/**
 * A *label* is an entry in a reply's positions that says something about the others.
 *
 * - `searched`: only searches have read the partitions after it.
 * - `confirmed`: its partition's position is the end of the log, on a primary that a majority has confirmed.
 *
 * A label looks like a position before the first term, of a partition that the reply lists anyway. So
 * `newestPositions` drops it. Losing a label is always safe.
 */
export type Label = "searched" | "confirmed";

export function labelFor(partition: PartitionId, label: Label): SeenPosition {
  return { partition, mark: { term: { number: 0, process: label }, position: 0 } };
}

export function isLabel({ term }: LogPosition, label: Label): boolean {
  // A real process id contains "#".
  return term.process === label;
}

/** Lists the positions of a reply, with a label before those of searches. */
export function withSearched(
  called: readonly SeenPosition[],
  searched: readonly SeenPosition[],
): readonly SeenPosition[] {
  if (searched.length === 0) return called;
  return [...called, labelFor(searched[0]!.partition, "searched"), ...searched];
}

/**
 * Returns the newest position of each partition, in order of the partitions' first appearance in
 * `seen`.
 */
export function newestPositions(seen: readonly SeenPosition[]): SeenPosition[] {
  const newest = new Map<PartitionId, SeenPosition>();
  for (const one of seen) {
    if (isNewerPosition(one.mark, newest.get(one.partition)?.mark)) newest.set(one.partition, one);
  }
  return [...newest.values()];
}

export function isSamePosition(one: LogPosition, other: LogPosition | undefined): boolean {
  return other !== undefined && !isNewerPosition(one, other) && !isNewerPosition(other, one);
}

/** Whether `one` is newer than `other`. Always true if `other` is `undefined`. */
export function isNewerPosition(one: LogPosition, other: LogPosition | undefined): boolean {
  const order = other === undefined ? 1 : compareTerms(one.term, other.term);
  return order > 0 || (order === 0 && one.position > other!.position);
}
