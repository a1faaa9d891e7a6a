/**
 * Merges two copies of a table, with the result of merging each row's cells. Cells are compared only
 * where the copies differ, even if they have split their pages in different places.
 */
import { concatBytes } from "../../codec/concat-bytes.ts";
import { sameBytes } from "../../codec/same-bytes.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import { mergeCells } from "../crdt/cell-entry.ts";
import { everyWriter, pagesOf, type Page } from "./page.ts";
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
    const { last } = page;
    merged.push(mergeRange(page, lead.takeUpTo(last), other.takeUpTo(last)));
  }
  return new TableNode(merged.flat());
}

/** Merges the rows that two copies have in one range of keys. Those of `a` come from `page`. */
function mergeRange(page: Page, a: RowsCopy, b: RowsCopy): Page[] {
  const isAlone = b.rows.length === 0;
  if (isAlone && everyWriter(page, (writer, latest) => b.vector.covers(writer, latest))) return [];
  const isNew = isAlone && everyWriter(page, (writer) => !b.vector.covers(writer, 1));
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

  /** Takes the rows up to and including the key `last`. */
  takeUpTo(last: string): RowsCopy {
    const pieces: Uint8Array[] = [];
    while (this.key !== undefined && this.key <= last) {
      const { rows } = this.page;
      const { end } = this.page.find(last);
      pieces.push(end - this.#offset === rows.length ? rows : rows.subarray(this.#offset, end));
      if (end === rows.length) this.#pages.pop();
      this.#offset = end % rows.length;
      this.key = this.#pages.length === 0 ? undefined : keyAt(this.page.rows, this.#offset);
    }
    return { rows: pieces.length === 1 ? pieces[0]! : concatBytes(pieces), vector: this.#vector };
  }
}
