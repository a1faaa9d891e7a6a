/** The types through which handlers and queries use a `crdt.table()`. */

/**
 * The key of a row: a string, a finite number, or an array of up to eight of these, in at most 512
 * bytes. Numbers sort before strings, and strings before arrays. Strings sort by their UTF-8 bytes.
 * Arrays compare item by item, and `["a"]` comes before `["a", 1]`.
 */
export type RowKey = string | number | readonly (string | number)[];

/** What row keys of type `K` are compared with: a whole key, or the first items of an array key. */
export type RowBound<K> = K extends readonly [...infer First, unknown]
  ? Readonly<K> | RowBound<First>
  : K extends string
    ? string
    : K extends number
      ? number
      : Readonly<K>;

/**
 * Selects the rows whose keys meet all conditions. A bound that is `undefined` is ignored, and one of
 * another type than the row keys is refused. In a bound, `Infinity` sorts after every key or item, and
 * `-Infinity` before.
 */
export interface RowConditions<K = RowKey> {
  readonly gt?: RowBound<K> | undefined;
  readonly gte?: RowBound<K> | undefined;
  readonly lt?: RowBound<K> | undefined;
  readonly lte?: RowBound<K> | undefined;
  /**
   * The beginning of string keys, or the first items of array keys: `["a"]` matches `["a"]` and
   * `["a", 1]`, but not `["ab"]`. `undefined` is refused.
   */
  readonly prefix?: Exclude<RowBound<K>, number>;
}

/** Selects one page of a table's rows. */
export interface RowRange<K = RowKey> extends RowConditions<K> {
  /**
   * Whether to start from the highest key.
   * @default false
   */
  readonly descending?: boolean | undefined;
  /**
   * The most rows to return: up to 10,000, or `Infinity` for all.
   * @default all for `range`, and 100 for `page`
   */
  readonly limit?: number | undefined;
}

/** One page of a table's rows. */
export type RowPage<V, K = RowKey> = {
  readonly items: readonly { readonly key: K; readonly value: V }[];
  /** Pass it to `page` for the next page. It is encrypted, and safe in a URL. The last page has none. */
  readonly cursor?: string;
};

/** A table as queries see it. Its methods throw `invalid_argument` for an invalid row key. */
export interface TableView<V, K = RowKey> {
  get(key: Readonly<K>): V | undefined;
  has(key: Readonly<K>): boolean;
  /**
   * Returns the matching rows in the order of their keys. To read on after a `limit`, pass the last
   * key as `gt`, or as `lt` when descending.
   * @throws LatticeError `too_large` if the rows take more than 8 MiB
   */
  range(range?: RowRange<K>): [key: K, value: V][];
  /**
   * Returns the rows of a range that follow `cursor`. A page ends early at 512 KiB.
   * @throws LatticeError `invalid_argument` for a cursor that is not from this table of this key
   */
  page(range?: RowRange<K> & { readonly cursor?: string | null | undefined }): RowPage<V, K>;
  /** Counts the rows that meet the conditions, without reading them. */
  count(conditions?: RowConditions<K>): number;
  /** The number of rows. */
  readonly size: number;
}

/** Rows that are sorted by key. The last write to each row wins. */
export interface Table<V, K = RowKey, In = V> extends TableView<V, K> {
  /**
   * Adds or replaces a row.
   * @throws LatticeError `too_large` if the call writes more than 1 MiB of rows;
   *   `invalid_argument` if the table's schema rejects the value
   */
  set(key: Readonly<K>, value: In): void;
  delete(key: Readonly<K>): void;
  clear(): void;
}
