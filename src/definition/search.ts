/** Reading across the keys of a function: what a definition declares, and what callers ask and get. */
import type { View } from "./kinds.ts";

/** What an index holds; `null` stands for no value. Texts have up to 1,024 characters. */
export type IndexValue = string | number | boolean | null;

/** The `index` of a definition: pure functions of the state, by name. */
export type Index<S> = Readonly<Record<string, (state: View<S>) => IndexValue | undefined>>;

/** Of any definition. */
export type AnyIndex = Readonly<Record<string, (state: never) => unknown>>;

/** The indexed values of one key of the function `F`. */
export type IndexedValues<F> = F extends { readonly index: infer I }
  ? {
      readonly [N in keyof I]: I[N] extends (state: never) => infer V
        ? V extends undefined
          ? null
          : V
        : never;
    }
  : never;

/** Values between two others, or texts with a beginning. Texts are ordered by their UTF-8 bytes. */
export interface Range<V> {
  readonly gt?: V | undefined;
  readonly gte?: V | undefined;
  readonly lt?: V | undefined;
  readonly lte?: V | undefined;
  readonly prefix?: (V extends string ? string : never) | undefined;
}

/** Conditions on indexed values `V`, all of which must hold. */
export type Where<V> = { readonly [N in keyof V]?: V[N] | Range<Extract<V[N], string | number>> };

/** A key that was found. */
export interface Match<V> {
  readonly key: string;
  readonly values: V;
}

export interface SearchOptions {
  /** Only keys that begin so. @default "" */
  readonly prefix?: string | undefined;
  /** How long to wait for each part of the answer. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** Ends the search with `cancelled`. */
  readonly signal?: AbortSignal | undefined;
}

export interface KeysOptions extends SearchOptions {
  /** Goes on behind this key. */
  readonly after?: string | undefined;
  /** At most so many. @default all */
  readonly limit?: number | undefined;
}

export interface FindOptions<V> extends SearchOptions {
  /** Orders by this indexed value, and equal ones by key. @default by key */
  readonly order?: (keyof V & string) | undefined;
  /** @default false */
  readonly descending?: boolean | undefined;
  /** Goes on behind this match of the same search. */
  readonly after?: Match<V> | undefined;
  /** At most so many. @default all */
  readonly limit?: number | undefined;
}

export interface TotalOptions<V, By> extends SearchOptions {
  /** @default all keys */
  readonly where?: Where<V> | undefined;
  /** One group for each of these values. @default no groups */
  readonly by?: By | undefined;
  /** The indexed number to add up. @default none: sums are 0 */
  readonly sum?: { [N in keyof V]: V[N] extends number | null ? N : never }[keyof V] | undefined;
  /** Leaves out partitions that do not answer in two seconds, instead of failing. @default false */
  readonly partial?: boolean | undefined;
}

/** The keys that have one value `G`. */
export interface Group<G> {
  readonly value: G;
  readonly count: number;
  readonly sum: number;
}

export interface Total<G> {
  readonly count: number;
  readonly sum: number;
  /** In the order of their values. */
  readonly groups: readonly Group<G>[];
  /** When counting began, in milliseconds since the epoch. */
  readonly at: number;
  /** With `partial`: the partitions that are left out. */
  readonly missing: readonly number[];
  /** Of the code that computed the values: several during a deploy. */
  readonly versions: readonly number[];
}

/** What `find` returns. Nothing is asked before it is iterated or watched. */
export interface Matches<V> extends AsyncIterable<Match<V>> {
  /** Yields all matches, at most 10,000, and again when they have changed. */
  watch(): AsyncIterable<readonly Match<V>[]>;
}

/** What `total` returns. Nothing is asked before it is awaited or watched. */
export interface PendingTotal<G> extends Pick<Promise<Total<G>>, "then" | "catch" | "finally"> {
  /** Yields the total, and again when a key that it counts has changed. */
  watch(): AsyncIterable<Total<G>>;
}

/**
 * Reads committed state across the keys of the functions `F`. Fails with `unavailable`, and names the
 * partitions, where some have no primary or are still being indexed when the time is up.
 */
export interface Searcher<F> {
  /**
   * The keys that have state, in the order of their UTF-8 bytes. One that is there throughout comes
   * exactly once, whichever nodes fail meanwhile.
   */
  keys(name: keyof F & string, options?: KeysOptions): AsyncIterable<string>;
  /** The keys whose indexed values meet all conditions: `find("order", { amount: { gte: 100 } })`. */
  find<N extends keyof F & string>(
    name: N,
    where: Where<IndexedValues<F[N]>>,
    options?: FindOptions<IndexedValues<F[N]>>,
  ): Matches<IndexedValues<F[N]>>;
  /** Counts keys and adds up an indexed value: `total("order", { by: "product", sum: "amount" })`. */
  total<N extends keyof F & string, By extends keyof IndexedValues<F[N]> = never>(
    name: N,
    options?: TotalOptions<IndexedValues<F[N]>, By>,
  ): PendingTotal<IndexedValues<F[N]>[By]>;
}

/** A search as it is sent to a node, which checks it. */
export interface SearchInput {
  readonly type: "keys" | "find" | "total";
  readonly where: unknown;
  readonly options: { readonly limit?: number | undefined; readonly after?: unknown };
}
