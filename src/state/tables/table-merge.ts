/**
 * Merges two copies of a table, with the result of merging each row's cells. Cells are compared only
 * where the copies differ, even if they have split their pages in different places.
 */
import { emptyBytes } from "../../codec/byte-reader.ts";
import { concatBytes } from "../../codec/concat-bytes.ts";
import { sameBytes } from "../../codec/same-bytes.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import { mergeCells } from "../crdt/cell-entry.ts";
import { pagesOf, seenShare, type Page } from "./page.ts";
import { cellsIn, encodeRow, keyAt } from "./row-bytes.ts";
import { TableNode } from "./table-node.ts";

/** One replica's copy of a table, with that replica's version vector. */
interface TableCopy {
  readonly table: TableNode;
  readonly vector: CausalVector;
}

/** One replica's encoded rows in some range of keys, with that replica's version vector. */
interface RowsCopy {
  readonly rows: Uint8Array;
  readonly vector: CausalVector;
}

export function mergeTables(a: TableCopy, b: TableCopy): TableNode {
  if (a.table === b.table) return a.table;
  const merged: Page[][] = [];
  const mine = new Cursor(a);
  const theirs = new Cursor(b);
  while (mine.key !== undefined || theirs.key !== undefined) {
    const areTheirsFirst = mine.key === undefined || (theirs.key ?? mine.key) < mine.key;
    const [lead, other] = areTheirsFirst ? [theirs, mine] : [mine, theirs];
    const { page } = lead;
    merged.push(mergeRange(page, lead.takeThrough(page), other.takeThrough(page)));
  }
  return new TableNode(merged.flat());
}

/** Merges the rows that two copies have in one range of keys. Those of `a` come from `page`. */
function mergeRange(page: Page, a: RowsCopy, b: RowsCopy): Page[] {
  if (b.rows === page.rows) return [page];
  const isAlone = b.rows.length === 0;
  const share = seenShare(page, (writer, sequence) => b.vector.covers(writer, sequence));
  if (isAlone && share === "all") return [];
  const isNew = isAlone && share === "none";
  const rows = isNew || sameBytes(a.rows, b.rows) ? a.rows : mergeRows(a, b);
  return sameBytes(rows, page.rows) ? [page] : pagesOf(rows);
}

function mergeRows(a: RowsCopy, b: RowsCopy): Uint8Array {
  const left = new Map(cellsIn(a.rows));
  const right = new Map(cellsIn(b.rows));
  const keys = [...new Set([...left.keys(), ...right.keys()])].sort();
  const rows = keys.map((key) => {
    const mine = { cell: left.get(key), vector: a.vector };
    return encodeRow(key, mergeCells(mine, { cell: right.get(key), vector: b.vector }));
  });
  return concatBytes(rows);
}

/** Hands out the encoded rows of one copy, in order. */
class Cursor {
  /** The key of the next row, or `undefined` at the end. */
  key: string | undefined;
  readonly #vector: CausalVector;
  /** The remaining pages, last first. */
  readonly #pages: Page[];
  #offset = 0;

  constructor({ table, vector }: TableCopy) {
    this.#vector = vector;
    this.#pages = table.pages().reverse();
    this.key = this.#pages.at(-1)?.first;
  }

  /** The page of the next row. */
  get page(): Page {
    return this.#pages.at(-1)!;
  }

  /** Takes the rows up to and including the last key of `page`, which may be the other copy's. */
  takeThrough(page: Page): RowsCopy {
    const vector = this.#vector;
    if (this.key === undefined) return { rows: emptyBytes, vector };
    if (this.#offset === 0 && sameBytes(this.page.rows, page.rows)) {
      this.#moveTo(page.bytes);
      return { rows: page.rows, vector };
    }
    return { rows: concatBytes(this.#piecesThrough(page.last)), vector };
  }

  #piecesThrough(last: string): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    while (this.key !== undefined && this.key <= last) {
      const { end } = this.page.find(last);
      pieces.push(this.page.rows.subarray(this.#offset, end));
      this.#moveTo(end);
    }
    return pieces;
  }

  /** Moves to an offset in the current page, or from its end to the next page. */
  #moveTo(offset: number): void {
    const isEnd = offset === this.page.bytes;
    if (isEnd) this.#pages.pop();
    this.#offset = isEnd ? 0 : offset;
    this.key = isEnd ? this.#pages.at(-1)?.first : keyAt(this.page.rows, offset);
  }
}
