/**
 * The index of one function in one partition: its rows sorted by key, and again by each indexed
 * value. Plain arrays suffice for a partition's few thousand keys. Subtracting two array positions
 * also counts a condition's matches, which shows which condition is the most selective.
 */
import type { IndexValue, LeftOut } from "../../../definition/search.ts";
import type { ValueType } from "./expected-types.ts";
import { addLeftOut, examplesMax, unusableValue } from "./left-out.ts";
import { bisect, compareTexts, compareToPrefix, compareTypes, compareValues } from "./order.ts";
import type { Page } from "./page.ts";
import {
  matches,
  rowOrder,
  valueIn,
  type Condition,
  type Filter,
  type FindQuery,
  type Row,
  type TotalQuery,
} from "./query.ts";
import { Sums } from "./sums.ts";

/**
 * How many recently requested totals are kept up to date incrementally. Totals over few rows are
 * not kept.
 */
const keptTotalsMax = 8;
const keptRowsMin = 16;
/** The cost of sorting one row, relative to scanning one. */
const sortCost = 4;
/** The estimated memory overhead of a row, a value and a group, in bytes. */
const sizes = { row: 144, value: 32, group: 120 };

const sampleOf = { boolean: false, number: 0, string: "" };

interface Column {
  readonly rows: Row[];
  /** A copy of each row's sort value, so that a binary search need not load the rows. */
  readonly values: IndexValue[];
  /** The rows whose true value this column cannot hold. */
  readonly unindexed: Set<Row>;
}

/** A contiguous range of rows in a sorted column. */
interface Span {
  readonly rows: readonly Row[];
  readonly from: number;
  readonly to: number;
  /**
   * The name of the value that the rows are sorted by, or `undefined` if they are sorted by key.
   */
  readonly order: string | undefined;
}

export class IndexTable {
  /** The rows sorted by each indexed value. The column under `undefined` is sorted by key. */
  readonly #columns = new Map<string | undefined, Column>();
  readonly #totals = new Map<string, { readonly query: TotalQuery; readonly sums: Sums }>();
  #rowBytes = 0;

  constructor(names: readonly string[]) {
    for (const name of [undefined, ...names]) {
      this.#columns.set(name, { rows: [], values: [], unindexed: new Set() });
    }
  }

  get size(): number {
    return this.#rowsBy(undefined).length;
  }

  /** The table's estimated memory, including its cached totals. */
  get bytes(): number {
    let bytes = this.#rowBytes;
    for (const { sums } of this.#totals.values()) bytes += sums.size * sizes.group;
    return bytes;
  }

  /**
   * Sets a key's indexed values, or removes the key if `values` is `undefined`.
   * @returns the rows that were removed and added
   */
  set(
    key: string,
    values: Row["values"] | undefined,
    unindexed?: Row["unindexed"],
  ): readonly Row[] {
    const { rows, values: keys } = this.#columns.get(undefined)!;
    const found = rows[bisect(keys, (other) => compareValues(other, key) >= 0)];
    const before = found?.key === key ? found : undefined;
    const after = values && (unindexed ? { key, values, unindexed } : { key, values });
    if (before !== undefined && after !== undefined && isSame(before, after)) return [];
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
    return [before, after].filter((row) => row !== undefined);
  }

  /** Whether the index field `name` has a value of this type for any key. */
  holds(name: string, type: ValueType): boolean {
    const { values } = this.#columns.get(name)!;
    const first = bisect(values, (value) => compareTypes(value, sampleOf[type]) >= 0);
    return typeof values[first] === type;
  }

  find(query: FindQuery, most: number): Page<Row> {
    const { descending, compare, after } = query;
    const spans = this.#spans(query);
    const span = this.#plan(spans, query.order, most);
    const { rows, from, to } = span;
    const isExact = spans.length === 1 && span === spans[0];
    const isAhead = (row: Row): boolean => after === undefined || compare(row, after) > 0;
    const step = descending ? -1 : 1;
    const edge = bisect(rows, (row) => isAhead(row) !== descending, from, to);
    const items: Row[] = [];
    for (let at = descending ? edge - 1 : edge; at >= from && at < to; at += step) {
      if (items.length === most) return { items, hasMore: true };
      const row = rows[at]!;
      if ((isExact && !row.unindexed) || matches(query, row)) items.push(row);
    }
    return { items, hasMore: false };
  }

  /**
   * Returns a query's counts and sums. The result may be cached, and then changes with the table.
   */
  total(query: TotalQuery): Sums {
    const kept = this.#totals.get(query.id);
    const sums = kept?.sums ?? new Sums();
    if (kept === undefined) {
      const { rows, from, to } = narrowest(this.#spans(query));
      for (let at = from; at < to; at++) count(sums, query, rows[at]!, 1);
      if (to - from < keptRowsMin) return sums;
    }
    this.#totals.delete(query.id);
    this.#totals.set(query.id, kept ?? { query, sums });
    const [oldest] = this.#totals.keys();
    if (this.#totals.size > keptTotalsMax) this.#totals.delete(oldest!);
    return sums;
  }

  /** Counts the rows that may match a search, but have a value that it cannot use. */
  leftOut(query: FindQuery | TotalQuery): LeftOut | undefined {
    let all: LeftOut | undefined;
    for (const row of new Set(this.#suspects(query))) {
      const example = unusableValue(query, row);
      all = addLeftOut(all, example && { count: 1, examples: [example] });
    }
    return all;
  }

  /** Counts the rows with a value that the index cannot hold, once for each name. */
  *unindexed(): Iterable<LeftOut> {
    for (const [name, { unindexed }] of this.#columns) {
      if (name === undefined || unindexed.size === 0) continue;
      const some = [...unindexed].slice(0, examplesMax);
      const examples = some.map(({ key }) => ({ key, reason: "value" as const, name }));
      yield { count: unindexed.size, examples };
    }
  }

  /** Yields the rows that `unusableValue` may object to, without visiting the others. */
  *#suspects(query: FindQuery | TotalQuery): Iterable<Row> {
    for (const name of query.needs) yield* this.#columns.get(name)!.unindexed;
    for (const { name, equals, expected } of query.conditions) {
      // Strings that begin with a minus or a digit sort between these two.
      if (equals === undefined && expected[0]?.type === "number")
        yield* this.#between(name, "-", ":");
    }
    if (query.type !== "total" || query.sum === undefined) return;
    yield* this.#between(query.sum, false, -Infinity);
    yield* this.#between(query.sum, "");
  }

  /** Returns the rows whose value is at least `from`, and less than `to` if that is given. */
  #between(name: string, from: IndexValue, to?: IndexValue): readonly Row[] {
    const { rows, values } = this.#columns.get(name)!;
    const at = (end: IndexValue) => bisect(values, (value) => compareValues(value, end) >= 0);
    return rows.slice(at(from), to === undefined ? undefined : at(to));
  }

  /** Chooses the cheapest range of rows that is in the wanted order and contains all matches. */
  #plan(spans: readonly Span[], order: Span["order"], most: number): Span {
    const fewest = narrowest(spans);
    if (fewest.order === order || lengthOf(fewest) <= 1) return fewest;
    const whole = { rows: this.#rowsBy(order), from: 0, to: this.size, order };
    const ordered = narrowest([whole, ...spans.filter((span) => span.order === order)]);
    // This compares scanning in order until the page is full with sorting all candidates.
    const walkCount = lengthOf(ordered) * Math.min(1, most / lengthOf(fewest));
    return walkCount <= sortCost * lengthOf(fewest) ? ordered : sorted(fewest, order);
  }

  /** Inserts a row into all columns and cached totals (`sign` 1), or removes it (-1). */
  #count(row: Row, sign: 1 | -1): void {
    for (const [name, { rows, values }] of this.#columns) {
      const value = name === undefined ? row.key : valueIn(row.values, name);
      const at = bisect(
        values,
        (other, place) =>
          (compareValues(other, value) || compareTexts(rows[place]!.key, row.key)) >= 0,
      );
      if (sign > 0) {
        rows.splice(at, 0, row);
        values.splice(at, 0, value);
      } else {
        rows.splice(at, 1);
        values.splice(at, 1);
      }
    }
    for (const name of row.unindexed ?? []) {
      this.#columns.get(name)!.unindexed[sign > 0 ? "add" : "delete"](row);
    }
    for (const { query, sums } of this.#totals.values()) count(sums, query, row, sign);
    this.#rowBytes += sign * rowBytes(row);
  }

  /** Returns a range of rows for each part of a filter. Each range contains all matches. */
  #spans({ prefix, conditions }: Filter): readonly Span[] {
    const spans = conditions.map(({ name, equals, place }) => {
      const order = equals === undefined ? name : undefined;
      return spanOf(this.#columns.get(name)!, order, place);
    });
    if (prefix === "" && spans.length > 0) return spans;
    const byKey = this.#columns.get(undefined)!;
    return [...spans, spanOf(byKey, undefined, (key) => compareToPrefix(key as string, prefix))];
  }

  #rowsBy(name: string | undefined): readonly Row[] {
    return this.#columns.get(name)!.rows;
  }
}

/** Estimates a row's size in memory, which exceeds its size on the wire. */
export function rowBytes({ key, values }: Row): number {
  let bytes = sizes.row + key.length;
  for (const value of Object.values(values)) {
    bytes += sizes.value + (typeof value === "string" ? value.length : 0);
  }
  return bytes;
}

function count(sums: Sums, query: TotalQuery, row: Row, sign: number): void {
  if (!matches(query, row)) return;
  const amount = query.sum === undefined ? 0 : row.values[query.sum];
  const group = query.by === undefined ? null : valueIn(row.values, query.by);
  sums.add(group, sign, typeof amount === "number" ? sign * amount : 0);
}

function spanOf({ rows, values }: Column, order: Span["order"], place: Condition["place"]): Span {
  const from = bisect(values, (value) => place(value) >= 0);
  // Most spans are short, so the end is sought nearby first, where values are in the CPU cache.
  let reach = 1;
  while (from + reach <= values.length && place(values[from + reach - 1]!) === 0) reach *= 4;
  const to = bisect(
    values,
    (value) => place(value) > 0,
    from,
    Math.min(values.length, from + reach - 1),
  );
  return { rows, from, to, order };
}

function sorted({ rows, from, to }: Span, order: Span["order"]): Span {
  return { rows: rows.slice(from, to).sort(rowOrder(order)), from: 0, to: to - from, order };
}

function narrowest(spans: readonly Span[]): Span {
  return spans.reduce((best, span) => (lengthOf(span) < lengthOf(best) ? span : best));
}

function lengthOf({ from, to }: Span): number {
  return to - from;
}

function isSame(a: Row, b: Row): boolean {
  if (a.unindexed?.join() !== b.unindexed?.join()) return false;
  return Object.keys(a.values).every((name) => a.values[name] === b.values[name]);
}
