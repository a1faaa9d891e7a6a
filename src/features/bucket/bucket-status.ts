/** How far the bucket is behind the cluster. Times are in milliseconds since the epoch. */
export interface BucketStatus {
  readonly url: string;
  /** The number of clusters that have owned the prefix, one after the other; 0 until it is known. */
  readonly generation: number;
  /** The time of the oldest instant that is kept. It is absent before the first is saved. */
  readonly oldestAt?: number;
  /** The time of the newest instant. An idle cluster saves none. */
  readonly newestAt?: number;
  /** Changes in this many past milliseconds would be lost with all nodes. */
  readonly lagMs: number;
  /** The compressed size of the newest instant, which a new cluster would download. */
  readonly bytes: number;
  /** The requests that this node has made since it started. */
  readonly requests: number;
  /** The bytes that this node has sent to the store since it started. */
  readonly uploadedBytes: number;
  /** The bytes that this node has read from the store since it started. */
  readonly downloadedBytes: number;
  /** Why the bucket is further behind than it should be. */
  readonly problem?: string;
  /** Present while the nodes lack a majority, and save what they hold to the place that `problem` names. */
  readonly isAside?: true;
}
