/** What calls return with `.with({ reply: "full" })`. */
export interface Reply<T> {
  readonly value: T;
  /**
   * Served without a majority of the owners: the change may be lost with one process, or count
   * twice.
   */
  readonly degraded: boolean;
  /** Copies known to hold the change when the call was answered. */
  readonly copies: number;
  /** A majority of the owners has the change on disk: it outlasts the crash of all nodes. */
  readonly synced: boolean;
  /** The id of the node that ran the call. */
  readonly node: string;
  /** Network hops of the call: 1 if it went straight to the primary. */
  readonly hops: number;
  /** A session token that covers only this reply. Present only for calls in a session. */
  readonly token?: string;
}
