/**
 * Search index statistics for one function on one node. Plain data, and part of the public types.
 */
export interface IndexStats {
  readonly keys: number;
  /** The index's estimated memory, including its cached totals. */
  readonly bytes: number;
  /** The number of keys that are missing from the index because computing their values failed. */
  readonly failures: number;
  /** The number of partitions whose index is still being built. */
  readonly building: number;
}
