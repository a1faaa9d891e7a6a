/**
 * This node's copy of the index table that one other node keeps for one function. Searches pay for
 * it: each earns as many rows as cost about the same as sending it to that node. So a function
 * that is written much more often than it is searched is not mirrored.
 */
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import { indexNamesOf } from "../indexed-values.ts";
import { IndexTable } from "../query/index-table.ts";
import type { FeedPlace, Rows, RowsWish } from "./messages.ts";
import type { Marks, RowTaker } from "./questions.ts";
import { changesKept } from "./row-feed.ts";

/** What a search earns, and the most that can be saved, in rows. */
const credit = { perSearch: 24, max: 2 * changesKept };
/** What a question costs if the searches must go to the primary anyway, in rows. */
const vainCost = 4 * credit.perSearch;
const nowhere: FeedPlace = { feed: "", changeCount: 0, after: "" };

/** A moment at which the mirror had all rows of the primary. */
export interface Mirrored extends Pick<Rows, "digest" | "isUndecided"> {
  readonly table: IndexTable;
  readonly marks: Marks;
}

export class Mirror implements RowTaker {
  readonly registered: RegisteredFunction;
  /** What the table shows now; `undefined` while it lacks rows that have been announced. */
  mirrored: Mirrored | undefined = undefined;
  searchedAt = -Infinity;
  readonly #roomBytes: () => number;
  #table: IndexTable;
  #place = nowhere;
  #credit = 0;
  #owedCount = 0;

  /** @param roomBytes returns the memory that is left for the rows of all mirrors */
  constructor(registered: RegisteredFunction, roomBytes: () => number) {
    this.registered = registered;
    this.#roomBytes = roomBytes;
    this.#table = new IndexTable(indexNamesOf(registered));
  }

  get table(): IndexTable {
    return this.#table;
  }

  /** Whether the mirror has every key, so that one answer can make it exact. */
  get isFilled(): boolean {
    return this.#place.after === null;
  }

  /** Counts a search, and returns whether the mirror can afford to be brought up to date. */
  earn(): boolean {
    this.#credit = Math.min(credit.max, this.#credit + credit.perSearch);
    return this.#credit > this.#owedCount;
  }

  wish(): RowsWish {
    return { place: this.#place, most: Math.max(0, this.#credit) };
  }

  take(answer: Rows | undefined, marks: Marks): void {
    if (answer === undefined || answer.isUndecided) this.#credit -= vainCost;
    if (answer === undefined) return;
    if (answer.bytes <= this.#table.rowBytes + this.#roomBytes()) return this.#apply(answer, marks);
    this.#empty();
    this.#credit = -credit.max;
  }

  #apply(answer: Rows, marks: Marks): void {
    const { place, isNew, rows, owedCount, digest, isUndecided } = answer;
    // A mirror that has fallen behind its feed would do so again, and must not spend its savings.
    if (isNew && place.feed === this.#place.feed) this.#credit = 0;
    if (isNew) this.#empty();
    const table = this.#table;
    for (const [key, partition = 0, values, unindexed] of rows)
      table.set(partition, key, values, unindexed?.length ? unindexed : undefined);
    this.#credit -= rows.length;
    this.#place = place;
    this.#owedCount = owedCount;
    const isWhole = this.isFilled && owedCount === 0;
    this.mirrored = isWhole ? { table, marks, digest, isUndecided } : undefined;
  }

  /** Makes a new table, because a search or a takeover may still read the old one. */
  #empty(): void {
    this.#table = new IndexTable(indexNamesOf(this.registered));
    this.#place = nowhere;
    this.#owedCount = 0;
    this.mirrored = undefined;
  }
}
