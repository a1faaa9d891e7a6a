/** The events of one function on one node: plain data, part of the public types. */
export interface EventStats {
  readonly kept: number;
  /** Estimated encoded bytes of them, and of the lists of keys that follow others. */
  readonly bytes: number;
  /** Events that wait because a follower is behind. */
  readonly waiting: number;
  /** Events that were dropped before a follower had them. */
  readonly missed: number;
}
