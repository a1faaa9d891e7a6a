/**
 * A version vector's summary of the writers that were retired from it (`../README.md`,
 * "Retirement"). Immutable, and absent from most vectors.
 *
 * Recently retired writers are listed, because a copy of the entity from before their retirement,
 * or a duplicate of one of their commits, may still arrive and must be recognised as already
 * included.
 */
import type { WriterId } from "../../model/ids.ts";
import { entityDigest } from "../encoding/digest.ts";

export interface PastWriters {
  /** The recently retired writers, ascending; never empty after the first retirement. */
  readonly left: readonly WriterId[];
  /**
   * A digest of all retired writers' commits, so that a replica that missed one of them can still
   * be told apart.
   */
  readonly digest: number;
  /**
   * Whether retiring writers is disabled. It is set after a merge with a separately bootstrapped
   * cluster, whose other copies may still refer to any writer.
   */
  readonly stays: boolean;
}

/** When the list of retired writers would exceed this length, only the latest batch is kept. */
const leftMax = 64;

export const noPast: PastWriters = { left: [], digest: 0, stays: false };

/**
 * Returns `past` with more writers recorded as retired.
 * @param pairs flat (writer, sequence) pairs of the writers to retire, ascending; at least one
 */
export function pastAfter(past: PastWriters, pairs: readonly number[]): PastWriters {
  const leaving = pairs.filter((_, index) => index % 2 === 0);
  const isLong = past.left.length + leaving.length > leftMax;
  const left = isLong ? leaving : [...past.left, ...leaving].sort(compareNumbers);
  return { left, digest: entityDigest(String(past.digest), 0, pairs), stays: past.stays };
}

/**
 * Merges two copies' records of retired writers. Keeps the larger digest, so that merging the same
 * copy again changes nothing.
 */
export function joinedPast(a: PastWriters, b: PastWriters): PastWriters {
  return {
    left: [...new Set([...a.left, ...b.left])].sort(compareNumbers),
    digest: Math.max(a.digest, b.digest),
    stays: a.stays || b.stays,
  };
}

function compareNumbers(a: number, b: number): number {
  return a - b;
}
