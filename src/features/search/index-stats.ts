/** The index of one function on one node: plain data, part of the public types. */
export interface IndexStats {
  readonly keys: number;
  /** Estimated, with the totals that are kept up to date. */
  readonly bytes: number;
  /** Keys that are left out, because computing their values fails. */
  readonly failures: number;
  /** Partitions whose index is still being built. */
  readonly building: number;
}
