/** The clients inside a node that routes and `auth` get. They take definitions, as the `ctx` of a handler does. */
import type { Handle } from "./calling/handle.ts";
import type { Arguments, Result } from "./calling/operation-types.ts";
import type { CallOptions } from "./calling/call-options.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { QueriesOf, QueryName } from "./pages.ts";
import type {
  FindOptions,
  GroupValue,
  IndexedValues,
  KeysOptions,
  Matches,
  Omissions,
  Paged,
  PendingTotal,
  QueryManyArguments,
  TotalOptions,
  Where,
} from "./search.ts";
import type { HolderOptions, UniqueValue } from "./unique.ts";

/** The searches of a node, which work and fail as a client's do. If `I` is true, they can run internal queries. */
export interface NodeSearcher<I extends boolean = true> {
  /** Lists the keys that have state, in the order of their UTF-8 bytes. */
  readonly keys: (
    target: AnyFunction,
    options?: KeysOptions,
  ) => AsyncIterable<string> & Readonly<Pick<Omissions, "missing">>;
  /** Finds the keys whose indexed values meet all conditions. */
  readonly find: <F extends AnyFunction>(
    target: F,
    where: Where<IndexedValues<F>>,
    options?: FindOptions<IndexedValues<F>>,
  ) => Matches<IndexedValues<F>> & Paged<IndexedValues<F>, QueriesOf<F>, I>;
  /** Counts keys and adds up an indexed value. */
  readonly total: <F extends AnyFunction, By extends keyof IndexedValues<F> = never>(
    target: F,
    options?: TotalOptions<IndexedValues<F>, By>,
  ) => PendingTotal<GroupValue<IndexedValues<F>[By]>>;
  /** Runs a query on each of the keys, and returns the results in the order of the keys. */
  readonly queryMany: <F extends AnyFunction, K extends QueryName<QueriesOf<F>, I>>(
    target: F,
    keys: readonly string[],
    query: K,
    ...rest: QueryManyArguments<QueriesOf<F>[K]>
  ) => Promise<Result<QueriesOf<F>[K]>[]>;
  /** Returns the key that holds a unique value, if any. */
  readonly holderOf: (
    target: AnyFunction,
    name: string,
    value: UniqueValue,
    options?: HolderOptions,
  ) => Promise<string | undefined>;
}

/** Calls, searches and watches from inside a node. If `I` is true, internal operations are included. */
export interface NodeClient<I extends boolean = true> extends NodeSearcher<I> {
  /**
   * Returns a handle for one key of a function.
   * @throws LatticeError `invalid_argument` for an invalid key, or a function that the node lacks
   */
  readonly get: <F extends AnyFunction>(target: F, key: string) => Handle<F, false, I>;
}

/** A handle that has only the queries of the function `F`, including the internal ones. */
export type QueryHandle<F extends AnyFunction> = {
  readonly [K in keyof F["queries"]]: (
    ...input: Arguments<F["queries"][K]>
  ) => Promise<Result<F["queries"][K]>>;
} & {
  /** Returns a handle whose queries have these options. */
  with(options: Pick<CallOptions, "readFrom" | "timeoutMs" | "signal">): QueryHandle<F>;
};

/** The second argument of `auth`. It runs queries and searches, but no handlers and no watches. */
export interface AuthContext extends NodeSearcher {
  readonly get: <F extends AnyFunction>(target: F, key: string) => QueryHandle<F>;
}
