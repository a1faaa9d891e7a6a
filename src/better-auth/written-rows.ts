/** The rows of one table that a transaction has written, with an index of their values. */
import { matches, type Condition, type Row } from "./rows.ts";
import { isExact } from "./terms.ts";

export class WrittenRows {
  /** The rows by id, each with the number of rows that were written before it. A deleted row is `null`. */
  readonly #entries = new Map<string, { readonly row: Row | null; readonly position: number }>();
  /** For each field and value, the ids of the rows that have or had it. */
  readonly #ids = new Map<string, Set<string>>();

  get(id: string): Row | null | undefined {
    return this.#entries.get(id)?.row;
  }

  set(id: string, row: Row | null): void {
    const position = this.#entries.get(id)?.position ?? this.#entries.size;
    this.#entries.set(id, { row, position });
    for (const pair of Object.entries(row ?? {})) {
      const name = JSON.stringify(pair);
      this.#ids.set(name, (this.#ids.get(name) ?? new Set<string>()).add(id));
    }
  }

  /** Returns a test of whether an id has been written up to now. Later writes do not change its answers. */
  snapshot(): (id: string) => boolean {
    const { size } = this.#entries;
    return (id) => (this.#entries.get(id)?.position ?? Infinity) < size;
  }

  matching(where: readonly Condition[]): Row[] {
    const [fewest] = where
      .filter((condition) => isExact(condition) && condition.value !== null)
      .map(({ field, value }) => this.#ids.get(JSON.stringify([field, value])) ?? new Set<string>())
      .sort((a, b) => a.size - b.size);
    const rows = [...(fewest ?? this.#entries.keys())].map((id) => this.get(id) ?? null);
    return rows.filter((row): row is Row => row !== null && matches(row, where));
  }
}
