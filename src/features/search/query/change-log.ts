/**
 * Logs the rows recently added to or removed from one function's index on one node, to find the
 * polled searches that they affect.
 */
import type { IndexValue } from "../../../definition/search.ts";
import { unusableValue } from "./left-out.ts";
import { matches, type Query } from "./query.ts";
import { elementsOf, rowBytes, type Row } from "./row.ts";

const rowsMax = 16_384;
const bytesMax = 16 * 1024 * 1024;

export class ChangeLog {
  #rows: Row[] = [];
  #bytes = 0;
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
    for (const row of rows) this.#bytes += rowBytes(row);
    if (this.#rows.length <= rowsMax && this.#bytes <= bytesMax) return;
    const forgotten = this.#rows.splice(0, Math.ceil(this.#rows.length / 2));
    for (const row of forgotten) this.#bytes -= rowBytes(row);
    this.#start += forgotten.length;
  }

  /** Invalidates all earlier positions, so that every watched search counts as changed. */
  reset(): void {
    this.#start = this.position + 1;
    this.#rows = [];
    this.#bytes = 0;
  }

  /** Returns, for each search, whether its result may have changed since a position. */
  touches(since: number, queries: readonly Query[]): boolean[] {
    if (since < this.#start || since > this.position) return queries.map(() => true);
    const rows = this.#rows.slice(since - this.#start);
    // Thousands of searches may each watch a different value, so a set rules most of them out
    // cheaply.
    const present = new Map<string, ReadonlySet<IndexValue>>();
    const occurs = (name: string, value: IndexValue): boolean => {
      const values =
        present.get(name) ?? new Set(rows.flatMap((row) => elementsOf(row.values[name])));
      present.set(name, values);
      return values.has(value);
    };
    const flawed = rows.filter(({ unindexed }) => unindexed !== undefined);
    return queries.map((query) => {
      const mayMatch = query.conditions.every(
        ({ name, values }) => values?.some((value) => occurs(name, value)) ?? true,
      );
      return (mayMatch ? rows : flawed).some(
        (row) => matches(query, row) || unusableValue(query, row) !== undefined,
      );
    });
  }
}
