/**
 * A position in the stream of a partition that a caller has seen: nothing older may be shown again.
 */
import type { PartitionId } from "./ids.ts";
import { compareTerms, type Term } from "./term.ts";

export interface LogPosition {
  readonly term: Term;
  /** Position of the newest commit that was seen; 0 is the snapshot that the term started from. */
  readonly position: number;
}

/** The log position of one partition that a reply reflects. */
export interface SeenPosition {
  readonly partition: PartitionId;
  readonly mark: LogPosition;
}

/** The newest position of each partition, in the order in which the partitions come first. */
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

/** Whether `one` is newer than `other`; everything is newer than nothing. */
export function isNewerPosition(one: LogPosition, other: LogPosition | undefined): boolean {
  const order = other === undefined ? 1 : compareTerms(one.term, other.term);
  return order > 0 || (order === 0 && one.position > other!.position);
}
