/** What the foreign keys of a SQL database do when a row is deleted. Web servers and nodes both run it in a transaction. */
import { LatticeError } from "latticework";
import {
  equals,
  type Change,
  type Condition,
  type Reference,
  type Row,
  type Table,
} from "./rows.ts";

export interface Referrers {
  find(table: Table, where: readonly Condition[]): AsyncIterable<{ readonly rows: readonly Row[] }>;
  write(
    rows: readonly Row[],
    order: { table: Table; where: readonly Condition[]; change: Change; parents: [] },
  ): Promise<unknown>;
}

/** @throws LatticeError `failed_precondition` if a foreign key forbids the deletion */
export async function applyOnDelete(
  store: Referrers,
  references: readonly Reference[],
  model: string,
  deleted: Row,
): Promise<void> {
  for (const { table, field, target, to, onDelete } of references) {
    const value = deleted[to] ?? null;
    if (target !== model || value === null) continue;
    const [where, cascades] = [[equals(field, value)], onDelete === "cascade"];
    const emptied: Change = { type: "update", set: { [field]: null }, add: {} };
    const change: Change = cascades ? { type: "delete" } : emptied;
    for await (const { rows } of store.find(table, where)) {
      if (rows.length === 0) continue;
      if (onDelete === "restrict" || onDelete === "no action") {
        const why = `a ${table.model} still refers to this ${model}: delete that first`;
        throw new LatticeError("failed_precondition", why);
      }
      await store.write(rows, { table, where, change, parents: [] });
      for (const row of cascades ? rows : [])
        await applyOnDelete(store, references, table.model, row);
    }
  }
}
