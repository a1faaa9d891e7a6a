/** The web server's two ways to the rows: each operation by itself, or many in one transaction. */
import { LatticeError } from "latticework";
import type { Commit, Committed, Found } from "./functions.ts";
import {
  changed,
  hashOf,
  keyOf,
  matches,
  type Change,
  type Condition,
  type Row,
  type Search,
  type Table,
  type Write,
} from "./rows.ts";

/** Returns a handle of `authStore`. Its key only chooses the node. */
export type Door = (key: string) => {
  find(search: Search): Promise<Found>;
  commit(commit: Commit): Promise<Committed>;
};

export interface Store {
  /** Yields the rows that match, a page at a time. */
  find(table: Table, where: readonly Condition[]): AsyncIterable<readonly Row[]>;
  /**
   * Changes those of the rows that still match.
   * @returns their number and, if only one row was given, that row as `authRow` returns it
   */
  write(
    table: Table,
    rows: readonly Row[],
    where: readonly Condition[],
    change: Change,
  ): Promise<NonNullable<Committed>>;
  /** Runs `work` in a transaction, or in the one that is open. */
  transact<T>(work: (store: Store) => Promise<T>): Promise<T>;
}

/** A transaction runs again while others change what it has read, for at most this long. */
const patienceMs = 30_000;
const pauseMsMax = 500;

export class DirectStore implements Store {
  readonly #door: Door;

  constructor(door: Door) {
    this.#door = door;
  }

  async *find(table: Table, where: readonly Condition[]): AsyncGenerator<readonly Row[]> {
    for await (const [, { rows }] of pagesOf(this.#door, table, where)) yield rows;
  }

  async write(table: Table, rows: readonly Row[], where: readonly Condition[], change: Change) {
    const writes = rows.map((row) => writeOf(table, row, where, change));
    const returns = rows.length === 1;
    return (await commit(this.#door, { tables: [table], reads: [], writes, returns }))!;
  }

  async transact<T>(work: (store: Store) => Promise<T>): Promise<T> {
    const endsAt = Date.now() + patienceMs;
    for (let [runCount, mayBeRace] = [1, true]; Date.now() < endsAt; runCount++) {
      const store = new BufferedStore(this.#door);
      const result = await work(store);
      try {
        if (await store.commit()) return result;
      } catch (error) {
        // If a rival has just taken a unique value, the next run sees that and gives its own error.
        if (!mayBeRace || (error as { code?: unknown }).code !== "already_exists") throw error;
        mayBeRace = false;
      }
      const pauseMs = Math.random() * Math.min(pauseMsMax, 2 ** runCount);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
    const why = "other requests kept changing what it had read; nothing took effect, try again";
    throw new LatticeError("aborted", `a transaction of Better Auth did not commit: ${why}`);
  }
}

/** Notes what a transaction reads, and keeps its writes until `commit`. Its reads see those writes. */
class BufferedStore implements Store {
  readonly #door: Door;
  readonly #reads = new Map<string, readonly [Search, string]>();
  readonly #writes: Write[] = [];
  /** For each table, the rows that were written, by id. A deleted row is `null`. */
  readonly #written = new Map<Table, Map<string, Row | null>>();
  #isOver = false;

  constructor(door: Door) {
    this.#door = door;
  }

  async *find(table: Table, where: readonly Condition[]): AsyncGenerator<readonly Row[]> {
    const written = new Map(this.#written.get(table));
    const own = [...written.values()].filter((row) => row !== null && matches(row, where));
    yield own as Row[];
    for await (const [search, { rows, digest }] of pagesOf(this.#door, table, where)) {
      this.#reads.set(hashOf(search, digest), [search, digest]);
      yield rows.filter((row) => !written.has(String(row["id"])));
    }
  }

  write(table: Table, rows: readonly Row[], where: readonly Condition[], change: Change) {
    if (this.#isOver) return new DirectStore(this.#door).write(table, rows, where, change);
    const written = this.#written.get(table) ?? new Map<string, Row | null>();
    this.#written.set(table, written);
    const results = rows.flatMap((found): Row[] => {
      const write = writeOf(table, found, [], change);
      const row = written.has(write.id) ? (written.get(write.id) ?? null) : found;
      if (change.type !== "create" && (row === null || !matches(row, where))) return [];
      const next = changed(row, change);
      this.#writes.push(write);
      written.set(write.id, next);
      return [next ?? row!];
    });
    return Promise.resolve({ count: results.length, rows: results });
  }

  transact<T>(work: (store: Store) => Promise<T>): Promise<T> {
    return work(this);
  }

  /** Returns false if a read has changed. Work that the transaction has left running goes on without it. */
  async commit(): Promise<boolean> {
    const [tables, reads] = [[...this.#written.keys()], [...this.#reads.values()]];
    this.#isOver = true;
    this.#written.clear();
    if (this.#writes.length === 0 && reads.length <= 1) return true;
    const all = { tables, reads, writes: this.#writes, returns: false };
    return (await commit(this.#door, all)) !== null;
  }
}

async function* pagesOf(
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

function writeOf({ model }: Table, row: Row, where: readonly Condition[], change: Change): Write {
  return { model, id: String(row["id"]), where, change };
}

function commit(door: Door, all: Commit): Promise<Committed> {
  const [first] = all.writes;
  return door(first ? keyOf(first.model, first.id) : hashOf(all.reads[0])).commit(all);
}
