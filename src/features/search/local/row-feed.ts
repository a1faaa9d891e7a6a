/**
 * Hands out the rows of a primary's index table to its mirrors: first all of them in the order of
 * their keys, and those that change. It keeps nothing for a mirror, so a lost answer does no harm.
 */
import type { IndexTable } from "../query/index-table.ts";
import { rowBytes, type Entry } from "../query/row.ts";
import type { Rows, RowsWish, SentRow } from "./messages.ts";

/** A mirror that lacks more changes than this may have to begin again. */
export const changesKept = 8_192;
/** The size of one answer, which the mirror applies without a pause. */
const page = { rowsMax: 256, bytesMax: 128 * 1024 };

export class RowFeed {
  readonly #id: string;
  readonly #table: IndexTable;
  /** The keys of the latest changes, the oldest first. */
  #keys: string[] = [];
  #droppedCount = 0;

  constructor(id: string, table: IndexTable) {
    this.#id = id;
    this.#table = table;
  }

  changed(key: string): void {
    if (this.#keys.push(key) < 2 * changesKept) return;
    this.#keys = this.#keys.slice(changesKept);
    this.#droppedCount += changesKept;
  }

  /** Sends no rows to a mirror that cannot take all changes, because a part would be of no use. */
  rowsFor({ place, most }: RowsWish): Pick<Rows, "place" | "isNew" | "rows" | "owedCount"> {
    const { byKey } = this.#table;
    const total = this.#droppedCount + this.#keys.length;
    const isNew = place.feed !== this.#id || place.changeCount < this.#droppedCount;
    let { changeCount, after } = isNew ? { changeCount: total, after: "" } : place;
    const rowsMax = total - changeCount > most ? 0 : Math.min(most, page.rowsMax);
    const rows: SentRow[] = [];
    let bytes = 0;
    const hasRoom = (): boolean => rows.length < rowsMax && bytes < page.bytesMax;
    const add = (key: string, entry: Entry | undefined): void => {
      rows.push(entry ? [key, entry.partition, entry.values, entry.unindexed ?? []] : [key]);
      bytes += entry ? rowBytes(entry) : key.length;
    };
    while (changeCount < total && hasRoom()) {
      const key = this.#keys[changeCount++ - this.#droppedCount]!;
      add(key, byKey.get(key, key));
    }
    if (after !== null) {
      let at = byKey.seekAfter(after, after);
      for (; at < byKey.size && hasRoom(); at++) {
        const entry = byKey.itemAt(at);
        add((after = entry.key), entry);
      }
      if (at === byKey.size) after = null;
    }
    const owedCount = total - changeCount;
    return { place: { feed: this.#id, changeCount, after }, isNew, rows, owedCount };
  }
}
