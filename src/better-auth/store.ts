/** What the web server's two ways to the rows have in common. */
import type { Commit, Committed, Written } from "./functions.ts";
import {
  hashOf,
  keyOf,
  type Change,
  type Condition,
  type Found,
  type Row,
  type Search,
  type Table,
} from "./rows.ts";

/** Returns a handle of `authStore`. Its key only chooses the node. */
export type Door = (key: string) => {
  find(search: Search): Promise<Found>;
  commit(commit: Commit): Promise<Committed>;
};

/** A change of the rows that meet some conditions. */
export interface Order {
  readonly table: Table;
  readonly where: readonly Condition[];
  readonly change: Change;
  /** The searches for the rows to which the change refers, which must exist. */
  readonly parents: readonly Search[];
}

export interface Store {
  /** Yields the rows that match, a page at a time. */
  find(table: Table, where: readonly Condition[]): AsyncIterable<readonly Row[]>;
  /**
   * Changes those of the rows that still match.
   * @returns their number and, if only one row was given, that row as `authRow` returns it
   */
  write(rows: readonly Row[], order: Order): Promise<Written>;
  /** Runs `work` in a transaction, or in the one that is open. `undo` follows each commit that fails. */
  transact<T>(work: (store: Store) => Promise<T>, undo?: () => void): Promise<T>;
}

export const idOf = (row: Row): string => String(row["id"]);

export async function* pagesOf(
  door: Door,
  table: Table,
  where: readonly Condition[],
): AsyncGenerator<readonly [Search, Found]> {
  let cursor: string | null = null;
  do {
    const search: Search = { table, where, cursor };
    const found = await door(hashOf(table.model, where)).find(search);
    yield [search, found];
    ({ cursor } = found);
  } while (cursor !== null);
}

export function commit(door: Door, all: Commit): Promise<Committed> {
  const [first] = all.writes;
  return door(first ? keyOf(first.model, first.ids[0]!) : hashOf(all.reads[0])).commit(all);
}
