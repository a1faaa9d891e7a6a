/**
 * A call's result with details of how it was served. Returned by calls made with `.with({ reply:
 * "full" })`.
 */
export interface Reply<T> {
  readonly value: T;
  /**
   * Whether the call was served without a majority of the key's owners. If so, its change may be
   * lost when a single process fails, or be applied twice.
   */
  readonly degraded: boolean;
  /** The number of copies known to hold the call's change when the call was answered. */
  readonly copies: number;
  /**
   * Whether a majority of the key's owners has the call's change on disk, so that it survives a
   * crash of all nodes.
   */
  readonly synced: boolean;
  /** The id of the node that ran the call. */
  readonly node: string;
  /** Network hops of the call: 1 if it went straight to the primary. */
  readonly hops: number;
  /**
   * A session token that records only the state that this call saw, not what earlier calls saw.
   * Present only for calls in a session.
   */
  readonly token?: string;
}
