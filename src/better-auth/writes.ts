/** Serves Better Auth's writes from a `Store`, with the foreign keys that a SQL database would have. */
import type { Written } from "./functions.ts";
import { applyOnDelete } from "./on-delete.ts";
import { checkNames } from "./renames.ts";
import { equals, type Change, type Condition, type Row, type Search, type Table } from "./rows.ts";
import type { Schema } from "./schema.ts";
import type { Order, Store } from "./store.ts";

export class Writes {
  readonly #store: Store;
  readonly #schema: Schema;

  constructor(store: Store, schema: Schema) {
    this.#store = store;
    this.#schema = schema;
  }

  async create(table: Table, row: Row): Promise<void> {
    const parents = await this.#parentsOf(table, row);
    await this.#store.write([row], { table, where: [], change: { type: "create", row }, parents });
  }

  /**
   * Changes the rows that match, a page at a time, and returns their number and the first.
   * @param extent `one` changes only the first row that still matches by then. `many` need return no row
   */
  async change(
    table: Table,
    where: readonly Condition[],
    change: Change,
    extent: "one" | "all" | "many",
  ): Promise<{ count: number; first: Row | undefined }> {
    const parents = await this.#parentsOf(table, change.type === "update" ? change.set : {});
    const order = { table, where, change, parents };
    let [count, first]: [number, Row | undefined] = [0, undefined];
    // An update would store defaults in place of hidden values. A deletion depends only on its conditions.
    const names = change.type === "delete" ? where.map(({ field }) => field) : undefined;
    for await (const { rows } of this.#store.find(table, where)) {
      for (const row of rows) checkNames(this.#schema.model(table.model), row, names);
      for (let at = 0; at < rows.length;) {
        // Only a row that is written alone comes back.
        const end = extent === "many" || count > 0 ? rows.length : at + 1;
        const written = await this.#write(order, rows.slice(at, end));
        [at, count, first] = [end, count + written.count, first ?? written.rows[0]];
        if (extent === "one" && count > 0) return { count, first };
      }
    }
    return { count, first };
  }

  async #write(order: Order, rows: readonly Row[]): Promise<Written> {
    const [{ table, where, change }, { references }] = [order, this.#schema];
    if (change.type !== "delete" || !references.some(({ target }) => target === table.model))
      return this.#store.write(rows, order);
    const deleted: Row[] = [];
    for (const { id = null } of rows) {
      const row = await this.#store.transact(async (inner) => {
        const found = await firstOf(inner, table, [equals("id", id), ...where]);
        if (found === undefined) return undefined;
        await inner.write([found], order);
        await applyOnDelete(inner, references, table.model, found);
        return found;
      });
      if (row !== undefined) deleted.push(row);
    }
    return { count: deleted.length, rows: deleted };
  }

  /** The searches for the rows to which these fields refer. */
  async #parentsOf({ model }: Table, fields: Row): Promise<Search[]> {
    const parents: Search[] = [];
    for (const { table, field, target, to } of this.#schema.references) {
      const value = table.model === model ? (fields[field] ?? null) : null;
      // A row that refers to itself needs no other.
      if (value === null || (target === model && fields[to] === value)) continue;
      const parent = { table: this.#schema.model(target).table, where: [equals(to, value)] };
      if (!(await this.#hasExpired(parent, to, value))) parents.push({ ...parent, cursor: null });
    }
    return parents;
  }

  /**
   * Whether a row has expired, and others still refer to it. That happens if it was written by 0.6.0, or
   * before the plug-in that refers to it was added. SQL would still have that row, so more may refer to it.
   */
  async #hasExpired({ table, where }: Omit<Search, "cursor">, to: string, value: Row[string]) {
    if (table.expiry === null || (await firstOf(this.#store, table, where))) return false;
    for (const one of this.#schema.references) {
      if (one.target !== table.model || one.to !== to) continue;
      if (await firstOf(this.#store, one.table, [equals(one.field, value)])) return true;
    }
    return false;
  }
}

async function firstOf(store: Store, table: Table, where: readonly Condition[]) {
  for await (const { rows } of store.find(table, where)) if (rows.length > 0) return rows[0];
  return undefined;
}
