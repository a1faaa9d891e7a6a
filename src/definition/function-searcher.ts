/** The searches that handlers, queries and the steps of tasks can make. */
import type { Result } from "./calling/operation-types.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { Omittable } from "./omittable.ts";
import type { PageInput, PageItem, PageOptions, QueryManyArguments } from "./pages.ts";
import type {
  FindOptions,
  IndexedValues,
  Match,
  Matches,
  PendingPage,
  PendingTotal,
  TotalOptions,
  Where,
} from "./search.ts";

/**
 * Searches that work like a client's, but take a function's definition, need no grant, and cannot
 * be watched. They do not see the changes of the running handler, and wait for no key's lock.
 */
export type FunctionSearcher = Omittable<{
  /** Finds the keys whose indexed values meet all conditions. Fails as `client.find` does. */
  readonly find: <F extends AnyFunction>(
    target: F,
    where: Where<IndexedValues<F>>,
    options?: FindOptions<IndexedValues<F>>,
  ) => FunctionMatches<IndexedValues<F>, F["queries"]>;
  /** Counts keys and adds up an indexed value. Fails as `client.total` does. */
  readonly total: <F extends AnyFunction, By extends keyof IndexedValues<F> = never>(
    target: F,
    options?: TotalOptions<IndexedValues<F>, By>,
  ) => Omit<PendingTotal<IndexedValues<F>[By]>, "watch">;
  /** Runs a query on each of the keys. Fails as `client.queryMany` does. */
  readonly queryMany: <F extends AnyFunction, K extends keyof F["queries"] & string>(
    target: F,
    keys: readonly string[],
    query: K,
    ...rest: QueryManyArguments<F["queries"][K]>
  ) => Promise<Result<F["queries"][K]>[]>;
}>;

/** The lazy result of `ctx.find`, for a function with the indexed values `V` and the queries `Q`. */
export interface FunctionMatches<V, Q> extends Omit<Matches<V>, "watch"> {
  /** Reads one page of the matches, or of a query's results for them, as a client's `page` does. */
  page<K extends keyof Q = never>(
    options?: PageOptions<K> & PageInput<Q[K]>,
  ): Omit<PendingPage<PageItem<Match<V>, Q, K>>, "watch">;
}
