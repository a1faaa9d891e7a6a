/** The rows of one function that have lately gone or come on one node: whom do they concern? */
import type { IndexValue } from "../../../definition/search.ts";
import { matches, valueIn, type Filter, type Row } from "./query.ts";

const rowsMax = 16_384;

export class ChangeLog {
  #rows: Row[] = [];
  /** The position of the first one. */
  #start: number;

  /** @param start far from the positions of any other log */
  constructor(start: number) {
    this.#start = start;
  }

  get position(): number {
    return this.#start + this.#rows.length;
  }

  add(rows: readonly Row[]): void {
    this.#rows.push(...rows);
    if (this.#rows.length <= rowsMax) return;
    this.#start += this.#rows.splice(0, rowsMax / 2).length;
  }

  /** Anything may have changed. */
  reset(): void {
    this.#start = this.position + 1;
    this.#rows = [];
  }

  /** For each filter, whether what it lets through may have changed since a position. */
  touches(since: number, filters: readonly Filter[]): boolean[] {
    if (since < this.#start || since > this.position) return filters.map(() => true);
    const rows = this.#rows.slice(since - this.#start);
    // Thousands may watch a value of their own each, and few of them are concerned.
    const present = new Map<string, ReadonlySet<IndexValue>>();
    const occurs = (name: string, value: IndexValue): boolean => {
      const values = present.get(name) ?? new Set(rows.map((row) => valueIn(row.values, name)));
      present.set(name, values);
      return values.has(value);
    };
    return filters.map(
      (filter) =>
        filter.conditions.every(
          ({ name, equals }) => equals === undefined || occurs(name, equals),
        ) && rows.some((row) => matches(filter, row)),
    );
  }
}
