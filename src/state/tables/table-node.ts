/**
 * The state node of a table: cells by encoded row key, in the order of `<`. It behaves like a dict
 * of cells, but keeps them encoded in pages. It is immutable, and a change returns a new table that
 * shares all other pages.
 */
import { concatBytes } from "../../codec/concat-bytes.ts";
import {
  removeFromCell,
  writeToCell,
  type CellEntry,
  type EntryFields,
} from "../crdt/cell-entry.ts";
import { isSeen, type Removal } from "../crdt/seen.ts";
import {
  pageAtRank,
  pageForKey,
  pagesIn,
  rankOfKey,
  treeOf,
  updateTree,
  type Tree,
} from "./page-tree.ts";
import { pagesOf, seenShare, type Page, type RowChange } from "./page.ts";
import {
  cellAt,
  cellsIn,
  decodeCell,
  encodeRow,
  keyAt,
  rawEntry,
  rowOffsets,
  type RawCell,
} from "./row-bytes.ts";

/** The rows from the key `from` up to, but not including, the key `to`. */
interface RowSpan {
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly descending?: boolean | undefined;
}

export class TableNode {
  /** The table without rows. Entities do not store it: they drop the field. */
  static readonly empty = new TableNode([]);

  readonly type = "table";
  readonly #root: Tree | undefined;
  readonly #unread: { readonly bytes: number } | undefined;

  /**
   * @param trees consecutive pages, or consecutive trees of equal height
   * @param unread counts the rows of `trees` that are only on disk
   */
  constructor(trees: readonly Tree[], unread?: { readonly bytes: number }) {
    this.#unread = unread;
    this.#root = treeOf(trees);
  }

  /** The number of rows. */
  get size(): number {
    return this.#root?.size ?? 0;
  }

  /** The exact size of the encoded rows, which is the same on all copies. */
  get bytes(): number {
    return this.#root?.bytes ?? 0;
  }

  /** The part of `bytes` that is only on disk. */
  get unreadBytes(): number {
    return this.#unread?.bytes ?? 0;
  }

  /** A hash of all rows, which does not depend on how pages are split. */
  get hash(): number {
    return (this.#root?.hash ?? 0) >>> 0;
  }

  /** All pages. This reads those that are only on disk. */
  pages(): Page[] {
    return this.#root === undefined ? [] : pagesIn(this.#root);
  }

  /** Decodes the cell of the row `key`. Its values are new, so the caller may give them away. */
  get(key: string): CellEntry | undefined {
    const cell = this.rawCell(key);
    return cell && decodeCell(cell);
  }

  /** The cell of the row `key`, with its values still encoded. */
  rawCell(key: string): RawCell | undefined {
    if (this.#root === undefined) return undefined;
    const page = pageForKey(this.#root, key);
    const { start, end } = page.find(key);
    return start < end ? cellAt(page.rows, start) : undefined;
  }

  /** The bytes of the row `key`, as a view of its page. */
  encodedRow(key: string): Uint8Array | undefined {
    if (this.#root === undefined) return undefined;
    const page = pageForKey(this.#root, key);
    const { start, end } = page.find(key);
    return start < end ? page.rows.subarray(start, end) : undefined;
  }

  has(key: string): boolean {
    if (this.#root === undefined) return false;
    const { start, end } = pageForKey(this.#root, key).find(key);
    return start < end;
  }

  /** The number of rows whose keys are below `key`. */
  rank(key: string): number {
    if (this.#root === undefined || key <= this.#root.first) return 0;
    return rankOfKey(this.#root, key);
  }

  /** Decodes rows one by one, as `get` does. */
  *rows({ from, to, descending }: RowSpan = {}): Generator<[string, CellEntry], void> {
    let low = from === undefined ? 0 : this.rank(from);
    let high = to === undefined ? this.size : this.rank(to);
    while (low < high) {
      const { page, before } = pageAtRank(this.#root!, descending ? high - 1 : low);
      const offsets = rowOffsets(page.rows).slice(Math.max(0, low - before), high - before);
      for (const offset of descending ? offsets.reverse() : offsets) {
        yield [keyAt(page.rows, offset), decodeCell(cellAt(page.rows, offset))];
      }
      if (descending) high = before;
      else low = before + page.size;
    }
  }

  /**
   * Returns the table with `entry` in the row `key`, in place of what its writer had seen.
   * @param encoded the bytes of the entry's value, if the caller has them
   */
  write(key: string, removal: Removal, entry: EntryFields, encoded?: Uint8Array): TableNode {
    const trees = withChange(this.#root, key, (cell) =>
      writeToCell(cell, removal, rawEntry(entry, encoded)),
    );
    return new TableNode(trees, this.#unread);
  }

  /** Returns the table without the writes to the row `key` that the removing commit had seen. */
  remove(key: string, removal: Removal): TableNode {
    const trees = withChange(this.#root, key, (cell) => cell && removeFromCell(cell, removal));
    return new TableNode(trees, this.#unread);
  }

  /** Returns the table with the row `key` as a later copy has it, or lacks it. */
  replace(key: string, cell: RawCell | undefined): TableNode {
    const trees = withChange(this.#root, key, () => cell);
    return new TableNode(trees, this.#unread);
  }

  /** Returns the table without any of the writes that the removing commit had seen. */
  clear(removal: Removal): TableNode {
    return new TableNode(this.pages().flatMap((page) => clearPage(page, removal)));
  }
}

function withChange(root: Tree | undefined, key: string, change: RowChange): readonly Tree[] {
  if (root === undefined) return pagesOf(encodeRow(key, change(undefined)));
  return updateTree(root, key, change);
}

/** Applies a removal to a page. Its rows are read only if the summary does not settle the result. */
function clearPage(page: Page, removal: Removal): Page[] {
  const share = seenShare(page, (writer, sequence) => isSeen(removal, writer, sequence));
  if (share !== "some") return share === "all" ? [] : [page];
  const rows = cellsIn(page.rows).map(([key, cell]) =>
    encodeRow(key, removeFromCell(cell, removal)),
  );
  return pagesOf(concatBytes(rows));
}
