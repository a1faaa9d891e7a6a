/**
 * Logs the rows recently added to or removed from one function's index on one node, to find the
 * watched searches that they affect.
 */
import type { IndexValue } from "../../../definition/search.ts";
import { unusableValue } from "./left-out.ts";
import { matches, valueIn, type Query, type Row } from "./query.ts";

const rowsMax = 16_384;

export class ChangeLog {
  #rows: Row[] = [];
  /** The log position of the oldest retained row. */
  #start: number;

  /**
   * @param start the log's first position. It must be far from the positions of any other log, so
   *   that those are not mistaken for positions in this one.
   */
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

  /** Invalidates all earlier positions, so that every watched search counts as changed. */
  reset(): void {
    this.#start = this.position + 1;
    this.#rows = [];
  }

  /** Returns, for each search, whether its result may have changed since a position. */
  touches(since: number, queries: readonly Query[]): boolean[] {
    if (since < this.#start || since > this.position) return queries.map(() => true);
    const rows = this.#rows.slice(since - this.#start);
    // Thousands of searches may each watch a different value, so a set rules most of them out
    // cheaply.
    const present = new Map<string, ReadonlySet<IndexValue>>();
    const occurs = (name: string, value: IndexValue): boolean => {
      const values = present.get(name) ?? new Set(rows.map((row) => valueIn(row.values, name)));
      present.set(name, values);
      return values.has(value);
    };
    const flawed = rows.filter(({ unindexed }) => unindexed !== undefined);
    return queries.map((query) => {
      const mayMatch = query.conditions.every(
        ({ name, equals }) => equals === undefined || occurs(name, equals),
      );
      return (mayMatch ? rows : flawed).some(
        (row) => matches(query, row) || unusableValue(query, row) !== undefined,
      );
    });
  }
}
