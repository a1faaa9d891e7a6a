/** The rows of one table that a transaction has written, with an index of their values. */
import { holds, matches } from "./conditions.ts";
import { textOf, type Condition, type Row } from "./rows.ts";
import { isExact } from "./terms.ts";

interface Entry {
  /** The row as it is now, or `null` if it is deleted. */
  readonly row: Row | null;
  /** The row as the nodes have it, or `null` if it is new. */
  readonly stored: Row | null;
  /** The number of rows that were written before this one. */
  readonly position: number;
}

export class WrittenRows {
  readonly #entries = new Map<string, Entry>();
  /** For each field and value, the ids of the rows that have or had it. */
  readonly #ids = new Map<string, Set<string>>();

  get(id: string): Row | null | undefined {
    return this.#entries.get(id)?.row;
  }

  set(id: string, row: Row | null, before: Row | null): void {
    const first = this.#entries.get(id) ?? { stored: before, position: this.#entries.size };
    this.#entries.set(id, { ...first, row });
    for (const pair of Object.entries(row ?? {})) {
      const name = nameOf(...pair);
      this.#ids.set(name, (this.#ids.get(name) ?? new Set<string>()).add(id));
    }
  }

  /** Returns a test of whether an id has been written up to now. Later writes do not change its answers. */
  snapshot(): (id: string) => boolean {
    const { size } = this.#entries;
    return (id) => (this.#entries.get(id)?.position ?? Infinity) < size;
  }

  /** By how much these writes change the number of rows that match. */
  addedTo(where: readonly Condition[]): number {
    const count = (row: Row | null): number => Number(row !== null && matches(row, where));
    let sum = 0;
    for (const { row, stored } of this.#entries.values()) sum += count(row) - count(stored);
    return sum;
  }

  matching(where: readonly Condition[]): Row[] {
    const [fewest] = where
      .filter((condition) => isExact(condition) && !holds({}, condition))
      .map(({ field, value }) => this.#ids.get(nameOf(field, value)) ?? new Set<string>())
      .sort((a, b) => a.size - b.size);
    const rows = [...(fewest ?? this.#entries.keys())].map((id) => this.get(id) ?? null);
    return rows.filter((row): row is Row => row !== null && matches(row, where));
  }
}

const nameOf = (field: string, value: unknown): string => `${field}\t${textOf(value)}`;
