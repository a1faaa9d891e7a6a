/** Event statistics for one function on one node. Plain data, and part of the public types. */
export interface EventStats {
  readonly kept: number;
  /** The estimated encoded size of the retained events and of the subscription lists. */
  readonly bytes: number;
  /** The number of events that wait because a follower is behind. */
  readonly waiting: number;
  /** The number of events that were dropped before a follower received them. */
  readonly missed: number;
}
