/** One run of a transaction. It notes its reads, and keeps its writes until `commit`. Its reads see those writes. */
import { LatticeError } from "latticework";
import type { Written } from "./functions.ts";
import { matches } from "./conditions.ts";
import {
  changed,
  digestOf,
  equals,
  hashOf,
  missingParent,
  pageRowsMax,
  type Condition,
  type Found,
  type Row,
  type Search,
  type Table,
  type Write,
} from "./rows.ts";
import { commit, countOf, idOf, pagesOf, type Door, type Order, type Store } from "./store.ts";
import { WrittenRows } from "./written-rows.ts";

export class BufferedStore implements Store {
  readonly #door: Door;
  /** Serves the work that the transaction has left running, once it is over. */
  readonly #direct: Store;
  #reads: (readonly [Search, Found])[] = [];
  readonly #parents = new Map<string, Search>();
  readonly #writes: Write[] = [];
  readonly #written = new Map<Table, WrittenRows>();
  #isOver = false;

  constructor(door: Door, direct: Store) {
    this.#door = door;
    this.#direct = direct;
  }

  async *find(table: Table, where: readonly Condition[]): AsyncGenerator<Found> {
    const isWritten = this.#written.get(table)?.snapshot();
    yield { rows: this.#ownRows(table, where), cursor: null };
    for await (const [search, found] of pagesOf(this.#door, { table, where })) {
      this.#reads.push([search, found]);
      yield { ...found, rows: found.rows.filter((row) => isWritten?.(idOf(row)) !== true) };
    }
  }

  /** The commit depends on a count only if that is small, since it has to lock every row that was counted. */
  async count(table: Table, where: readonly Condition[]): Promise<number> {
    const stored = await this.#direct.count(table, where);
    if (stored < pageRowsMax) return countOf(this.find(table, where));
    return stored + (this.#written.get(table)?.addedTo(where) ?? 0);
  }

  async write(rows: readonly Row[], order: Order): Promise<Written> {
    if (!this.#isOver) await this.#checkConstraints(rows, order);
    if (this.#isOver) return this.#direct.write(rows, order);
    const { table, change } = order;
    const changes = this.#changesOf(rows, order);
    const written = this.#written.get(table) ?? new WrittenRows();
    this.#written.set(table, written);
    for (const [row, next] of changes)
      written.set(idOf(row), next, change.type === "create" ? null : row);
    const ids = changes.map(([row]) => idOf(row));
    if (ids.length > 0) this.#writes.push({ model: table.model, ids, where: [], change });
    return { count: ids.length, rows: changes.map(([row, next]) => next ?? row) };
  }

  transact<T>(work: (store: Store) => Promise<T>, undo?: () => void): Promise<T> {
    return this.#isOver ? this.#direct.transact(work, undo) : work(this);
  }

  /** Expects an update that a hook of this transaction has made outside it. Every run would conflict with that. */
  allowFor(rows: readonly Row[], { table, change }: Order): void {
    if (change.type !== "update") return;
    const ids = new Set(rows.map(idOf));
    const updated = (row: Row): Row => (ids.has(idOf(row)) ? changed(row, change)! : row);
    this.#reads = this.#reads.map(([search, found]) => {
      if (search.table !== table) return [search, found];
      const expected = found.rows.map(updated).filter((row) => matches(row, search.where));
      return [search, { ...found, rows: expected }];
    });
  }

  /** Returns nothing if it has committed, or else a name for the search whose result has changed. */
  async commit(): Promise<string | undefined> {
    const digests = this.#reads.map(([search, found]) => [search, digestOf(found)] as const);
    const reads = [...new Map(digests.map((read) => [hashOf(read), read])).values()];
    const [tables, parents] = [[...this.#written.keys()], [...this.#parents.values()]];
    this.#isOver = true;
    this.#written.clear();
    if (this.#writes.length === 0 && reads.length <= 1) return undefined;
    const all = { tables, reads, parents, writes: this.#writes, returns: false };
    const result = await commit(this.#door, all);
    return "stale" in result ? hashOf(reads[result.stale]![0]) : undefined;
  }

  /** Each of the rows that still matches, as this transaction sees it, and what the change makes of it. */
  #changesOf(rows: readonly Row[], { table, where, change }: Order): [Row, Row | null][] {
    return rows.flatMap((found): [Row, Row | null][] => {
      const own = this.#written.get(table)?.get(idOf(found));
      const row = own === undefined || change.type === "create" ? found : own;
      return row !== null && matches(row, where) ? [[row, changed(row, change)]] : [];
    });
  }

  /** The commit checks these too, but Better Auth turns an error into an answer only at the write. */
  async #checkConstraints(rows: readonly Row[], order: Order): Promise<void> {
    const { table, change, parents } = order;
    for (const search of parents) {
      if (this.#ownRows(search.table, search.where).length > 0) continue;
      if ((await this.#storedRows(search.table, search.where)).length === 0)
        throw new LatticeError("failed_precondition", missingParent(search.table));
      this.#parents.set(hashOf(search), search);
    }
    for (const [row, next] of this.#changesOf(rows, order)) {
      for (const fields of table.unique) {
        const where = fields.map((field) => equals(field, next?.[field] ?? null));
        const isKept = change.type === "update" && matches(row, where);
        if (isKept || where.some(({ value }) => value === null)) continue;
        if ([...this.#ownRows(table, where), ...(await this.#storedRows(table, where))].length > 0)
          throw new LatticeError(
            "already_exists",
            `another ${table.model} has this ${fields.join(" and ")}`,
          );
      }
    }
  }

  #ownRows(table: Table, where: readonly Condition[]): Row[] {
    return this.#written.get(table)?.matching(where) ?? [];
  }

  /** The rows on the nodes that this transaction has not written. The commit does not depend on this read. */
  async #storedRows(table: Table, where: readonly Condition[]): Promise<Row[]> {
    const rows: Row[] = [];
    for await (const page of this.#direct.find(table, where)) rows.push(...page.rows);
    return rows.filter((row) => this.#written.get(table)?.get(idOf(row)) === undefined);
  }
}
