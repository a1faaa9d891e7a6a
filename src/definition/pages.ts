/** Types for reading many keys in one request: the pages of a search, and `queryMany`. */
import type { InternalMark } from "./internal.ts";

/** The queries of the function `F` by name, or `any` if `F` is. */
export type QueriesOf<F> = F extends { readonly queries: infer Q }
  ? unknown extends Q
    ? F
    : Q
  : never;

/** The names of the queries `Q`. Those of internal ones are included only if `I` is true. */
export type QueryName<Q, I extends boolean> = keyof Q &
  { [K in keyof Q]: Q[K] extends InternalMark ? (I extends true ? K : never) : K }[keyof Q];

/** The options of a page that runs the query named `K`, if any. */
export interface PageOptions<K = never> {
  /**
   * The `cursor` of the previous page. It takes the place of the search's `offset` and `after`.
   * `null` and `""` mean the first page.
   */
  readonly cursor?: string | null | undefined;
  /** Also counts all matches, on whichever page they are. @default false */
  readonly count?: boolean | undefined;
  /** The name of the query to run on each match, with `input`. @default none: items are matches */
  readonly query?: K;
}

/** A key, and what a query has returned for it. */
export interface KeyResult<R> {
  readonly key: string;
  readonly result: R;
  /** In a page, the names of the key's values that the index does not hold whole, if there are any. */
  readonly unindexed?: readonly string[];
}

export interface QueryManyOptions {
  /** How many milliseconds to wait for each batch of results. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** Aborting this signal ends the call with `cancelled`. */
  readonly signal?: AbortSignal | undefined;
}
