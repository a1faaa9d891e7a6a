/** Types for searching across a function's keys: index declarations, search options and results. */
import type { Arguments, Result } from "./calling/operation-types.ts";
import type { Watch } from "./calling/watch.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { View } from "./kinds.ts";
import type { KeyResult, PageOptions, QueriesOf, QueryManyOptions, QueryName } from "./pages.ts";
import type { Holders } from "./unique.ts";
import type { Words } from "./words.ts";
import type { IfUntyped } from "./untyped.ts";
import type { ReadFrom } from "../model/acks.ts";

/** A value stored in an index; `null` means no value. Of a string, it holds 1,024 characters. */
export type IndexValue = string | number | boolean | null;

/** What a function of an index may return. An array can have up to 10,000 elements. */
export type Indexable = IndexValue | readonly IndexValue[];

/** The `index` of a definition: pure functions of the state, by name, that return a `V`. */
export type Index<S, V extends Indexable = IndexValue> = Readonly<
  Record<string, (state: View<S>) => V | undefined>
>;

/** An `index` for any shape of state. */
export type AnyIndex = Readonly<Record<string, (state: never) => unknown>>;

/** The indexed values of one key of the function `F`. Those made by `words` are `undefined`. */
export type IndexedValues<F> = F extends { readonly index: infer I }
  ? {
      readonly [N in keyof I]: I[N] extends (state: never) => infer V
        ? V extends undefined
          ? null
          : V extends Words
            ? undefined
            : V
        : never;
    }
  : IfUntyped<F>;

/**
 * A condition that matches values within bounds, or strings with a prefix. Strings are ordered by
 * their UTF-8 bytes. An `undefined` bound is ignored, but refused if the condition has nothing else.
 * An `undefined` prefix is always refused.
 */
export interface Range<V> {
  readonly gt?: V | undefined;
  readonly gte?: V | undefined;
  readonly lt?: V | undefined;
  readonly lte?: V | undefined;
  readonly prefix?: V extends string ? string : never;
}

/** The values under which an indexed value `V` is found. An empty array counts as `null`. */
type ElementOf<V> = V extends readonly (infer E)[] ? E | null : V;

/**
 * A condition on a value. An array meets it if `ne` and `notIn` exclude none of its elements, and one
 * element meets every other part but `all`.
 */
export interface Condition<V> extends Range<Extract<V, string | number>> {
  /** Matches any of these values. An empty list matches nothing. */
  readonly in?: readonly V[];
  /** Matches every other value, including `null`. */
  readonly ne?: V;
  /** Matches every value that is not listed, including `null` unless the list has it. */
  readonly notIn?: readonly V[];
  /**
   * Matches strings that have this text anywhere, in upper or lower case. Accents matter, and no
   * character is a wildcard. The search may scan all keys that meet its other conditions.
   */
  readonly contains?: V extends string ? string : never;
  /** Matches an array that has each of these values, up to 256. An empty list matches everything. */
  readonly all?: readonly V[];
}

/** The condition on an indexed value `V`, if that was made by `words`. */
type WordsCondition<V> = V extends undefined
  ? {
      /**
       * What a person has typed, up to 256 different words and 4,096 characters. All words must
       * occur, and the last may be unfinished. A text without words matches everything.
       */
      readonly words: string;
    }
  : never;

/** Conditions on indexed values `V`, all of which must hold. */
export type Where<V> = {
  readonly [N in keyof V]?:
    | V[N]
    | ElementOf<V[N]>
    | Range<Extract<V[N], string | number>>
    | Condition<ElementOf<V[N]>>
    | WordsCondition<V[N]>;
};

/** One result of `find`: a matching key and its indexed values. */
export interface Match<V> {
  readonly key: string;
  readonly values: V;
  /**
   * The names of the values that `values` does not show whole; absent if there are none. A long string
   * is cut to 1,024 characters, and the value of an entry that fails for this key is `null`.
   */
  readonly unindexed?: readonly string[];
}

/** The keys that may belong in the result of a search, but cannot be searched. */
export interface LeftOut {
  readonly count: number;
  /** The first five of the keys. It is empty in the searches of functions, which pass results on. */
  readonly examples: readonly LeftOutKey[];
}

export interface LeftOutKey {
  readonly key: string;
  /**
   * - `migrate`: that code throws for the key.
   * - `index`: the search needs an entry of the index that throws, or returns what cannot be indexed.
   * - `quarantine`: `migrate` or the index is quarantined.
   * - `import`: an import, restore or rewind of the key is unfinished.
   * - `type`: a value would match if it had the type of the condition, or a sum needs a number.
   */
  readonly reason: "migrate" | "index" | "quarantine" | "import" | "type";
  /** The name of the indexed value, if the reason is `index` or `type`. */
  readonly name?: string;
}

/** What a `partial` search has left out. Each property is `undefined` if there is nothing to tell. */
export interface Omissions {
  /** The keys that may belong in the result, but cannot be searched. */
  leftOut?: LeftOut | undefined;
  /** The partitions that did not answer. */
  missing?: readonly number[] | undefined;
}

export interface SearchOptions {
  /** Includes only keys that start with this prefix. `undefined` is refused. @default "" */
  readonly prefix?: string;
  /**
   * Instead of failing, leaves out the keys that cannot be searched, and the partitions that do not
   * answer in two seconds. The result tells of them in `leftOut` and `missing`.
   * @default false
   */
  readonly partial?: boolean | undefined;
  /** How many milliseconds to wait for each page of results. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** Aborting this signal ends the search with `cancelled`. */
  readonly signal?: AbortSignal | undefined;
}

export interface KeysOptions extends SearchOptions {
  /** Resumes the listing after this key. */
  readonly after?: string | undefined;
  /** The maximum number of keys. @default all */
  readonly limit?: number | undefined;
}

export interface FindOptions<V> extends SearchOptions {
  /**
   * The name of the indexed value to sort by. An array sorts by its least element, and ties by key.
   * @default sorted by key
   */
  readonly order?: (keyof V & string) | undefined;
  /** Reverses the order of the matches. @default false */
  readonly descending?: boolean | undefined;
  /** Resumes after this match, which must come from the same search. */
  readonly after?: Match<V> | undefined;
  /** How many matches to skip, counted from `after` if that is given. @default 0 */
  readonly offset?: number | undefined;
  /** The maximum number of matches. @default all */
  readonly limit?: number | undefined;
}

export interface TotalOptions<V, By> extends SearchOptions {
  /** Counts only keys that meet these conditions. `undefined` is refused. @default all keys */
  readonly where?: Where<V>;
  /** The name of the indexed value to group by. @default no groups */
  readonly by?: By | undefined;
  /** The name of the numeric indexed value to sum. @default none: sums are 0 */
  readonly sum?: { [N in keyof V]: V[N] extends number | null ? N : never }[keyof V] | undefined;
}

/**
 * The `value` of a group, for the indexed value `V`. It is `ElementOf<V>`, except in generic code:
 * there the compiler infers `unknown` for `E` and ignores a branch that is `any`, so it counts as `V`.
 */
export type GroupValue<V> = V extends readonly (infer E)[]
  ? unknown extends E
    ? // eslint-disable-next-line @typescript-eslint/no-explicit-any -- see above
      any
    : E | null
  : V;

/** The count and sum of the keys that share one value of the `by` option. */
export interface Group<G> {
  readonly value: G;
  readonly count: number;
  readonly sum: number;
}

export interface Total<G> {
  readonly count: number;
  readonly sum: number;
  /** The subtotals for each value of the `by` option, sorted by that value. */
  readonly groups: readonly Group<G>[];
  /** When the computation of this total began, in milliseconds since the epoch. */
  readonly at: number;
  /** The partitions that did not answer and were left out, which only `partial` allows. */
  readonly missing: readonly number[];
  /**
   * The versions of the function that computed the indexed values. There may be several during a
   * deploy.
   */
  readonly versions: readonly number[];
  /** The keys that could not be counted or added up, which only `partial` allows. */
  readonly leftOut?: LeftOut;
}

/** The ways to read the matches of a search without a loop. Each call searches anew. */
export interface Collectable<V> {
  /** Reads only the first match, or resolves with `undefined` if there is none. Fails as a loop does. */
  first(): Promise<Match<V> | undefined>;
  /**
   * Reads all matches, or as many as `limit` allows. Fails as a loop does. The array's `Omissions` are
   * not sent along if a function returns it.
   */
  toArray(): Promise<Match<V>[] & Readonly<Omissions>>;
}

/**
 * The lazy result of `find`. No request is sent until it is read or watched. Its `Omissions` are those
 * of the latest loop, `first` or `toArray`.
 */
export interface Matches<V> extends AsyncIterable<Match<V>>, Collectable<V>, Readonly<Omissions> {
  /**
   * Yields the list of all matches, at most 10,000, and a new list whenever they change. Each list
   * has `Omissions` of its own.
   */
  watch(): Watch<readonly Match<V>[] & Readonly<Omissions>>;
}

export interface Page<T> {
  readonly items: readonly T[];
  /** Where the next page begins. Only its absence marks the last page: any page may be short. */
  readonly cursor?: string;
  /** The number of all matches, if `count` was set. */
  readonly count?: number;
  /** The keys that are left out of the whole search, which only `partial` allows. */
  readonly leftOut?: LeftOut;
  /** The partitions that did not answer, which only `partial` allows. */
  readonly missing?: readonly number[];
}

/** The lazy result of `page`. No request is sent until it is awaited or watched. */
export interface PendingPage<T> extends Pick<Promise<Page<T>>, "then" | "catch" | "finally"> {
  /** Yields the page, and a new one whenever its matches, their results or the count change. */
  watch(): Watch<Page<T>>;
}

/** The `input` option of a page that runs the query `Q`. */
type PageInput<Q> = [Q] extends [never]
  ? unknown
  : [] extends Arguments<Q>
    ? { readonly input?: Arguments<Q>[number] }
    : { readonly input: Arguments<Q>[number] };

/** An item of a page: the result of the query `K` of `Q`, or without a query the match `M`. */
type PageItem<M, Q, K extends keyof Q> = [K] extends [never] ? M : KeyResult<Result<Q[K]>>;

/** The arguments of `queryMany` that follow the name of the query `Q`. */
export type QueryManyArguments<Q, O = QueryManyOptions> =
  [] extends Arguments<Q>
    ? [input?: Arguments<Q>[number] | undefined, options?: O]
    : [input: Arguments<Q>[number], options?: O];

/** The pages of a search in a function with the indexed values `V` and the queries `Q`. */
export interface Paged<V, Q, I extends boolean = false> {
  /**
   * Reads up to `limit` matches, 100 by default, or the results of a query for them. A page ends
   * early at 1,024 items or 1 MiB. If the query fails for a match, the page fails with that error.
   */
  page<K extends QueryName<Q, I> = never>(
    options?: PageOptions<K> & PageInput<Q[K]>,
  ): PendingPage<PageItem<Match<V>, Q, K>>;
}

/** Reads many keys of the functions `F`. If `I` is true, internal queries can be used too. */
export interface ManyReader<F, I extends boolean> {
  /**
   * Runs a query on each of the keys, with one request for each node, and returns the results in
   * the order of the keys. Fails with the error of the first key for which the query fails.
   */
  queryMany<N extends keyof F & string, K extends QueryName<QueriesOf<F[N]>, I>>(
    this: void,
    name: N,
    keys: readonly string[],
    query: K,
    ...rest: QueryManyArguments<QueriesOf<F[N]>[K]>
  ): Promise<Result<QueriesOf<F[N]>[K]>[]>;
}

/** The lazy result of `total`. No request is sent until it is awaited or watched. */
export interface PendingTotal<G> extends Pick<Promise<Total<G>>, "then" | "catch" | "finally"> {
  /** Yields the current total, and a new one whenever a key included in it changes. */
  watch(): Watch<Total<G>>;
}

/**
 * Searches committed state across the keys of the functions `F`. If some partitions have no primary
 * or are still being indexed when a search times out, it fails with an `unavailable` error that
 * names them. If `I` is true, internal queries can be used too, as they can in a node's process.
 */
export interface Searcher<F, I extends boolean = false> extends ManyReader<F, I>, Holders<F> {
  /**
   * Lists the keys that have state, in the order of their UTF-8 bytes. A key that exists throughout
   * is listed exactly once, even if nodes fail. Fails with `unavailable` if a partition does not
   * answer in time, unless `partial` is set. After a loop, `missing` then lists such partitions.
   */
  keys(
    name: keyof F & string,
    options?: KeysOptions,
  ): AsyncIterable<string> & Readonly<Pick<Omissions, "missing">>;
  /**
   * Finds the keys whose indexed values meet all conditions. Fails with `invalid_argument` for an
   * invalid condition, or one of the wrong type. Unless `partial` is set, it also fails if a key that
   * may match cannot be searched, and with `unavailable` if a partition does not answer in time.
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   * import { startNode } from "latticework/node";
   *
   * const order = defineFunction({
   *   state: { amount: crdt.register(0) },
   *   index: { amount: (state) => state.amount.value },
   * });
   * const node = await startNode({ functions: { order } });
   * for await (const { key } of node.find("order", { amount: { gte: 100 } })) console.log(key);
   * ```
   */
  find<N extends keyof F & string>(
    name: N,
    where: Where<IndexedValues<F[N]>>,
    options?: FindOptions<IndexedValues<F[N]>>,
  ): Matches<IndexedValues<F[N]>> & Paged<IndexedValues<F[N]>, QueriesOf<F[N]>, I>;
  /**
   * Counts keys and adds up an indexed value: `total("order", { by: "product", sum: "amount" })`.
   * Fails as `find` does.
   */
  total<N extends keyof F & string, By extends keyof IndexedValues<F[N]> = never>(
    name: N,
    options?: TotalOptions<IndexedValues<F[N]>, By>,
  ): PendingTotal<GroupValue<IndexedValues<F[N]>[By]>>;
}

/** What a search or `queryMany` takes inside a function, beside the options of a client's. */
export interface NestedSearchOptions {
  /**
   * With `"primary"` or `"any"`, a handler takes no lock for the read. The primaries answer in any case.
   * @default locks in a handler
   */
  readonly readFrom?: ReadFrom | undefined;
}

/**
 * Searches that work like a client's, but take a function's definition, need no grant, and cannot
 * be watched. In a handler they take locks, unless `readFrom` is "primary" or "any": `queryMany`
 * locks its keys, and handlers that both search and change a function exclude each other. `keys`,
 * `find` and `total` do not see the changes of the running handler or of its calls.
 */
export interface FunctionSearcher {
  /**
   * Lists the keys that have state, in the order of their UTF-8 bytes. The function needs no index.
   * Fails as `client.keys` does.
   */
  readonly keys: (
    target: AnyFunction,
    options?: KeysOptions & NestedSearchOptions,
  ) => AsyncIterable<string> & Readonly<Pick<Omissions, "missing">>;
  /** Finds the keys whose indexed values meet all conditions. Fails as `client.find` does. */
  readonly find: <F extends AnyFunction>(
    target: F,
    where: Where<IndexedValues<F>>,
    options?: FindOptions<IndexedValues<F>> & NestedSearchOptions,
  ) => FunctionMatches<IndexedValues<F>, F["queries"]>;
  /** Counts keys and adds up an indexed value. Fails as `client.total` does. */
  readonly total: <F extends AnyFunction, By extends keyof IndexedValues<F> = never>(
    target: F,
    options?: TotalOptions<IndexedValues<F>, By> & NestedSearchOptions,
  ) => Omit<PendingTotal<GroupValue<IndexedValues<F>[By]>>, "watch">;
  /** Runs a query on each of the keys. Fails as `client.queryMany` does. */
  readonly queryMany: <F extends AnyFunction, K extends keyof F["queries"] & string>(
    target: F,
    keys: readonly string[],
    query: K,
    ...rest: QueryManyArguments<F["queries"][K], QueryManyOptions & NestedSearchOptions>
  ) => Promise<Result<F["queries"][K]>[]>;
}

/** The lazy result of `ctx.find`, for a function with the indexed values `V` and the queries `Q`. */
export interface FunctionMatches<V, Q> extends Omit<Matches<V>, "watch"> {
  /** Reads one page of the matches, or of a query's results for them, as a client's `page` does. */
  page<K extends keyof Q = never>(
    options?: PageOptions<K> & PageInput<Q[K]>,
  ): Omit<PendingPage<PageItem<Match<V>, Q, K>>, "watch">;
}

/** A search request as sent to a node, not yet validated. */
export interface SearchInput {
  readonly type: "keys" | "find" | "total" | "page" | "queryMany";
  readonly where: unknown;
  readonly options: { readonly limit?: number | undefined; readonly after?: unknown };
  /** The options of `page`, or the `keys`, `query` and `input` of `queryMany`. */
  readonly read?: unknown;
}

/** A node's answer to `keys` or `find`. */
export interface SearchPage<T> {
  readonly items: readonly T[];
  readonly hasMore: boolean;
  /** The keys that are left out of the whole search, not only of this page. */
  readonly leftOut?: LeftOut;
  readonly missing?: readonly number[];
}

/** The searches of `latticework/http`, which cannot be watched. */
export interface HttpSearcher<F> extends Pick<Searcher<F>, "keys" | "queryMany" | "holderOf"> {
  /** Finds keys by their indexed values. Loop over the matches, or await some or all of them. */
  find<N extends keyof F & string>(
    name: N,
    where: Where<IndexedValues<F[N]>>,
    options?: FindOptions<IndexedValues<F[N]>>,
  ): FunctionMatches<IndexedValues<F[N]>, Pick<QueriesOf<F[N]>, QueryName<QueriesOf<F[N]>, false>>>;
  /** Counts keys, and sums or groups their indexed values. */
  total<N extends keyof F & string, By extends keyof IndexedValues<F[N]> = never>(
    name: N,
    options?: TotalOptions<IndexedValues<F[N]>, By>,
  ): Omit<PendingTotal<GroupValue<IndexedValues<F[N]>[By]>>, "watch">;
}
