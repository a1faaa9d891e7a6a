/** Sends each operation to the nodes by itself, and runs transactions until they commit. */
import { LatticeError } from "latticework";
import { BufferedStore } from "./buffered-store.ts";
import type { Written } from "./functions.ts";
import type { Condition, Found, Row, Shortcuts, Table } from "./rows.ts";
import { commit, countOf, idOf, pagesOf, type Door, type Order, type Store } from "./store.ts";
import { Turns } from "./turns.ts";

/** A transaction runs again while others change what it has read, for at most this long. */
const patienceMs = 30_000;
const pauseMsMax = 500;
/** How much text one commit adds to its rows. Even at three bytes a character, a transaction holds it. */
const commitCharactersMax = 2_000_000;

export class DirectStore implements Store {
  readonly #door: Door;
  readonly #surrounding: () => Promise<Store | undefined>;
  readonly #turns = new Turns();

  /** @param surrounding returns the transaction from within which this store is being called, if any */
  constructor(door: Door, surrounding: () => Promise<Store | undefined>) {
    this.#door = door;
    this.#surrounding = surrounding;
  }

  async *find(
    table: Table,
    where: readonly Condition[],
    shortcuts: Shortcuts = {},
  ): AsyncGenerator<Found> {
    for await (const [, found] of pagesOf(this.#door, { table, where, shortcuts })) yield found;
  }

  count(table: Table, where: readonly Condition[]): Promise<number> {
    return countOf(this.find(table, where, { count: true }));
  }

  async write(rows: readonly Row[], order: Order): Promise<Written> {
    const { table, where, change, parents } = order;
    const rowCountMax = Math.ceil(commitCharactersMax / JSON.stringify(change).length);
    const returns = rows.length === 1;
    let result: Written = { count: 0, rows: [] };
    for (let at = 0; at < rows.length; at += rowCountMax) {
      const ids = rows.slice(at, at + rowCountMax).map(idOf);
      const writes = [{ model: table.model, ids, where, change }];
      const all = { tables: [table], reads: [], parents, writes, returns };
      const written = (await commit(this.#door, all)) as Written;
      result = { count: result.count + written.count, rows: written.rows };
    }
    const transaction = await this.#surrounding();
    if (transaction instanceof BufferedStore && result.count === rows.length)
      transaction.allowFor(rows, order);
    return result;
  }

  async transact<T>(work: (store: Store) => Promise<T>, undo?: () => void): Promise<T> {
    const endsAt = Date.now() + patienceMs;
    let endTurn: (() => void) | undefined;
    try {
      for (let [runCount, mayBeRace] = [1, true]; Date.now() < endsAt; runCount++) {
        const store = new BufferedStore(this.#door, this);
        const result = await work(store);
        const conflict = await store.commit().catch((error: unknown) => {
          // If a rival has just taken a unique value, the next run sees that and gives its own error.
          if (!mayBeRace || (error as { code?: unknown }).code !== "already_exists") {
            undo?.();
            throw error;
          }
          mayBeRace = false;
          return "a unique value";
        });
        if (conflict === undefined) return result;
        undo?.();
        // Rivals in this process take turns. The random pause is for those in others.
        endTurn ??= await this.#turns.take(conflict);
        const pauseMs = Math.random() * Math.min(pauseMsMax, 2 ** runCount);
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    } finally {
      endTurn?.();
    }
    const why = "what it had read kept changing, so it wrote nothing; try again";
    throw new LatticeError("aborted", `a transaction of Better Auth did not commit: ${why}`);
  }
}
