/** What `watch()` returns, for a key, a query or a search. */
import type { CallOptions } from "./call-options.ts";

/** The successive values of something watched. Each loop over them has its own subscription. */
export interface Watch<T> extends AsyncIterable<T> {
  /** What is watched. A client's watches with equal requests yield the same values. */
  readonly request: WatchRequest;
  /**
   * Resolves with `true` once the running loops over this watch have a value that includes every
   * call that was answered before. If the value is unchanged, they get no new one. A loop that is
   * busy gets the value when it next reads. This covers a call's commit and its `ctx.get`s, but
   * neither its sends nor degraded calls.
   *
   * Never rejects. Resolves with `false` after 5 s, if no loop is running, or if the node has no
   * majority.
   */
  sync(): Promise<boolean>;
}

/** The target and options of a watch. */
export interface WatchRequest {
  readonly functionName: string;
  readonly key: string;
  /** The query whose result is watched; `undefined` for the whole state. */
  readonly query: string | undefined;
  /** The input of the watched query, not yet validated. */
  readonly input: unknown;
  readonly options: CallOptions;
}
