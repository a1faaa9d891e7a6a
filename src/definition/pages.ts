/** Types for reading many keys in one request: the pages of a search, and `queryMany`. */
import type { Arguments, Result } from "./calling/operation-types.ts";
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

/** The `input` option of a page that runs the query `Q`. */
export type PageInput<Q> = [Q] extends [never]
  ? unknown
  : [] extends Arguments<Q>
    ? { readonly input?: Arguments<Q>[number] }
    : { readonly input: Arguments<Q>[number] };

/** A key, and what a query has returned for it. */
export interface KeyResult<R> {
  readonly key: string;
  readonly result: R;
  /** In a page, the names of the key's values that the index cannot hold, if there are any. */
  readonly unindexed?: readonly string[];
}

/** An item of a page: the result of the query `K` of `Q`, or without a query the match `M`. */
export type PageItem<M, Q, K extends keyof Q> = [K] extends [never] ? M : KeyResult<Result<Q[K]>>;

/** The arguments of `queryMany` that follow the name of the query `Q`. */
export type QueryManyArguments<Q> =
  [] extends Arguments<Q>
    ? [input?: Arguments<Q>[number] | undefined, options?: QueryManyOptions]
    : [input: Arguments<Q>[number], options?: QueryManyOptions];

export interface QueryManyOptions {
  /** How many milliseconds to wait for each batch of results. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** Aborting this signal ends the call with `cancelled`. */
  readonly signal?: AbortSignal | undefined;
}
