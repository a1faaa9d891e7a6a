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
