/**
 * Search index statistics for one function on one node. Plain data, and part of the public types.
 */
export interface IndexStats {
  readonly keys: number;
  /** The index's estimated memory, including its cached totals and its rows for a takeover. */
  readonly bytes: number;
  /** The number of keys that are missing from the index because computing their values failed. */
  readonly failures: number;
  /** The number of partitions that the node leads, and whose index is still being built. */
  readonly building: number;
}

/** An index that a node is building. */
export interface IndexBuild {
  readonly function: string;
  /**
   * What the index is for: the `searches` of keys that the node leads, which wait meanwhile; the
   * `takeover` of other nodes' keys; or a `deploy`, which waits meanwhile.
   */
  readonly purpose: "searches" | "takeover" | "deploy";
  /** How much of it is ready: 0 … 1. */
  readonly share: number;
}

/** An index of which a node keeps no rows for a takeover, for lack of memory. */
export interface MissingStandby {
  readonly function: string;
  /** About how long this node would need to index all keys that it may take over. */
  readonly buildMs: number;
}
