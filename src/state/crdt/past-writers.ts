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
  /**
   * The writer ids most recently removed (retired) from the version vector, in ascending order.
   * Never empty once any writer has been removed.
   */
  readonly left: readonly WriterId[];
  /**
   * A digest of all entries that were removed from the version vector. Without it, a replica that
   * missed a commit of a removed writer would look up to date.
   */
  readonly digest: number;
  /**
   * Whether old writer ids must stay in the version vector instead of being pruned. It is set after
   * a `whole` commit (`Entity.join`).
   */
  readonly stays: boolean;
}

/**
 * Limits the list of writers recently removed from a version vector. If adding a batch would make
 * it longer than this, only that batch is kept.
 */
const leftMax = 64;

export const noPast: PastWriters = { left: [], digest: 0, stays: false };

/**
 * Returns `past` with more writers recorded as removed from the version vector.
 * @param pairs flat (writer, sequence) pairs of the removed writers, ascending; at least one
 */
export function pastAfter(past: PastWriters, pairs: readonly number[]): PastWriters {
  const leaving = pairs.filter((_, index) => index % 2 === 0);
  const isLong = past.left.length + leaving.length > leftMax;
  const left = isLong ? leaving : [...past.left, ...leaving].sort(compareNumbers);
  return { left, digest: entityDigest(String(past.digest), 0, pairs), stays: past.stays };
}

/**
 * Merges two replicas' records of the writers removed from their version vectors. Of the two
 * digests it keeps the numerically larger, so that repeating the merge changes nothing.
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
