/**
 * The index of one function in one partition: its rows sorted by key, and once more by each value.
 * Plain arrays: a partition has some thousand keys, and places in them tell which condition leaves the
 * fewest rows.
 */
import { bisect, compareTexts, compareToPrefix, type Compare } from "./order.ts";
import type { Page } from "./page.ts";
import { matches, rowOrder, valueIn } from "./query.ts";
import type { Filter, FindQuery, Row, TotalQuery } from "./query.ts";
import { Sums } from "./sums.ts";

/** The totals that were asked for last are kept up to date, if they have more than a few rows. */
const keptTotalsMax = 8;
const keptRowsMin = 16;
/** Walking so many rows in the wanted order costs as much as sorting one. */
const sortCost = 4;
/** Estimated bytes in memory. */
const sizes = { row: 136, value: 24, group: 120 };

interface Column {
  readonly rows: Row[];
  readonly compare: Compare<Row>;
}

/** Rows next to each other in a column. */
interface Span {
  readonly rows: readonly Row[];
  readonly from: number;
  readonly to: number;
  /** The value that they are ordered by; `undefined`: their keys. */
  readonly order: string | undefined;
}

export class IndexTable {
  /** By the name of a value; `undefined`: by key. */
  readonly #columns = new Map<string | undefined, Column>();
  readonly #totals = new Map<string, { readonly query: TotalQuery; readonly sums: Sums }>();
  #rowBytes = 0;

  constructor(names: readonly string[]) {
    for (const name of [undefined, ...names]) {
      this.#columns.set(name, { rows: [], compare: rowOrder(name) });
    }
  }

  get size(): number {
    return this.#rowsBy(undefined).length;
  }

  /** Estimated. */
  get bytes(): number {
    let bytes = this.#rowBytes;
    for (const { sums } of this.#totals.values()) bytes += sums.size * sizes.group;
    return bytes;
  }

  /**
   * @param values `undefined`: the key is left out
   * @returns the rows that have gone and come
   */
  set(key: string, values: Row["values"] | undefined): readonly Row[] {
    const rows = this.#rowsBy(undefined);
    const found = rows[bisect(rows, (row) => compareTexts(row.key, key) >= 0)];
    const before = found?.key === key ? found : undefined;
    const after = values && { key, values };
    if (before !== undefined && after !== undefined && isSame(before, after)) return [];
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
    return [before, after].filter((row) => row !== undefined);
  }

  find(query: FindQuery, most: number): Page<Row> {
    const { order, descending, compare, after } = query;
    const spans = this.#spans(query);
    const fewest = narrowest(spans);
    if (lengthOf(fewest) === 0) return { items: [], hasMore: false };
    const whole = { rows: this.#rowsBy(order), from: 0, to: this.size, order };
    const ordered = narrowest([whole, ...spans.filter((span) => span.order === order)]);
    // How far the next matches lie apart, against sorting all of them.
    const walkCount = lengthOf(ordered) * Math.min(1, most / lengthOf(fewest));
    const { rows, from, to } =
      walkCount <= sortCost * lengthOf(fewest) ? ordered : sorted(fewest, order);
    const isAhead = (row: Row): boolean => after === undefined || compare(row, after) > 0;
    const step = descending ? -1 : 1;
    const edge = bisect(rows, (row) => isAhead(row) !== descending, from, to);
    const items: Row[] = [];
    for (let at = descending ? edge - 1 : edge; at >= from && at < to; at += step) {
      if (items.length === most) return { items, hasMore: true };
      if (matches(query, rows[at]!)) items.push(rows[at]!);
    }
    return { items, hasMore: false };
  }

  /** Changes with the table. */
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

  /** Puts a row in, or takes it out. */
  #count(row: Row, sign: 1 | -1): void {
    for (const { rows, compare } of this.#columns.values()) {
      const at = bisect(rows, (other) => compare(other, row) >= 0);
      if (sign > 0) rows.splice(at, 0, row);
      else rows.splice(at, 1);
    }
    for (const { query, sums } of this.#totals.values()) count(sums, query, row, sign);
    this.#rowBytes += sign * rowBytes(row);
  }

  /** Each holds all rows that pass the filter. */
  #spans({ prefix, conditions }: Filter): readonly Span[] {
    const spans = conditions.map(({ name, equals, place }) => {
      const order = equals === undefined ? name : undefined;
      return spanOf(this.#rowsBy(name), order, ({ values }) => place(valueIn(values, name)));
    });
    if (prefix === "" && spans.length > 0) return spans;
    const byKey = this.#rowsBy(undefined);
    return [...spans, spanOf(byKey, undefined, ({ key }) => compareToPrefix(key, prefix))];
  }

  #rowsBy(name: string | undefined): readonly Row[] {
    return this.#columns.get(name)!.rows;
  }
}

/** Estimated, in memory; it takes less on the wire. */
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

function spanOf(rows: readonly Row[], order: Span["order"], place: (row: Row) => number): Span {
  const from = bisect(rows, (row) => place(row) >= 0);
  // Most are short, and each row that is looked at has to be fetched from memory.
  let reach = 1;
  while (from + reach <= rows.length && place(rows[from + reach - 1]!) === 0) reach *= 4;
  const to = bisect(rows, (row) => place(row) > 0, from, Math.min(rows.length, from + reach - 1));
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
  return Object.keys(a.values).every((name) => a.values[name] === b.values[name]);
}
