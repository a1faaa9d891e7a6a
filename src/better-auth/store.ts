/** What the web server's two ways to the rows have in common. */
import type { Commit, Committed, Written } from "./functions.ts";
import {
  hashOf,
  keyOf,
  pageRowsMax,
  textOf,
  type Change,
  type Condition,
  type Found,
  type Row,
  type Search,
  type Shortcuts,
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
  find(table: Table, where: readonly Condition[], shortcuts?: Shortcuts): AsyncIterable<Found>;
  count(table: Table, where: readonly Condition[]): Promise<number>;
  /**
   * Changes those of the rows that still match.
   * @returns their number and, if only one row was given, that row as `authRow` returns it
   */
  write(rows: readonly Row[], order: Order): Promise<Written>;
  /** Runs `work` in a transaction, or in the one that is open. `undo` follows each commit that fails. */
  transact<T>(work: (store: Store) => Promise<T>, undo?: () => void): Promise<T>;
}

export const idOf = (row: Row): string => textOf(row["id"]);

export async function* pagesOf(
  door: Door,
  first: Omit<Search, "cursor">,
): AsyncGenerator<readonly [Search, Found]> {
  const node = door(hashOf(first.table.model, first.where));
  for (let search: Search = { ...first, cursor: null }; ;) {
    const found = await node.find(search);
    yield [search, found];
    if (found.cursor === null) return;
    search = { ...search, cursor: found.cursor, ...shortcutsAfter(search, found) };
  }
}

/** Pages in an order grow, because the index may have far more candidates than matches. */
function shortcutsAfter({ shortcuts }: Search, { skipped }: Found): Pick<Search, "shortcuts"> {
  if (shortcuts === undefined) return {};
  const { order } = shortcuts;
  if (order === undefined || skipped === undefined) return { shortcuts: {} };
  const limit = Math.min(pageRowsMax, 4 * (order.offset - skipped + order.limit));
  return { shortcuts: { order: { ...order, offset: 0, limit } } };
}

export async function countOf(pages: AsyncIterable<Found>): Promise<number> {
  let sum = 0;
  for await (const { count, rows } of pages) sum += count ?? rows.length;
  return sum;
}

export function commit(door: Door, all: Commit): Promise<Committed> {
  const [first] = all.writes;
  return door(first ? keyOf(first.model, first.ids[0]!) : hashOf(all.reads[0])).commit(all);
}
