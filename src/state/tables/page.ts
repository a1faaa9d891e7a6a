/**
 * A page: a few KiB of a table's encoded rows, in the order of their keys, with a summary. Pages are
 * immutable and never empty. A change copies the page's bytes, which is cheaper than decoding them.
 */
import { concatBytes } from "../../codec/concat-bytes.ts";
import { dotsOf, entriesOf } from "../crdt/cell-entry.ts";
import { joinSeen, nothingSeen, seenUpTo, type Seen } from "../crdt/seen.ts";
import {
  cellAt,
  encodeRow,
  findRow,
  hashRows,
  keyAt,
  rowOffsets,
  rowStarts,
  type RawCell,
  type RowPlace,
  type RowStarts,
} from "./row-bytes.ts";

/**
 * The sizes above which the pages and branches of a table split. Larger pages make writes slower,
 * and smaller ones take more memory. Copies need not agree on these, so tests may lower them.
 * `RowStarts` needs `pageBytes` to be below 64 KiB.
 */
export const treeLimits = { pageBytes: 4096, children: 32 };

/** Computes a row's new cell from its old one. `undefined` stands for an absent row. */
export type RowChange = (cell: RawCell | undefined) => RawCell | undefined;

export class Page {
  readonly type = "page";
  /** The encoded rows, in a buffer of their own. Only the pages of a `StoredBranch` share one. */
  readonly rows: Uint8Array;
  /** The lowest key. */
  readonly first: string;
  /** The number of rows. */
  readonly size: number;
  readonly bytes: number;
  /** Each writer of the rows, with the highest sequence number among its entries. */
  readonly writers: Seen;
  /** No entry in the rows has a lower sequence number than this. */
  readonly earliest: number;
  /** The result of `hashRows`. */
  readonly hash: number;
  /** Where the rows start. This is worked out when the page is first searched. */
  #starts: RowStarts | undefined;

  constructor(rows: Uint8Array, summary: Pick<Page, "size" | "writers" | "earliest" | "hash">) {
    this.rows = rows;
    this.first = keyAt(rows, 0);
    this.size = summary.size;
    this.bytes = rows.length;
    this.writers = summary.writers;
    this.earliest = summary.earliest;
    this.hash = summary.hash;
  }

  /** The highest key. */
  get last(): string {
    return keyAt(this.rows, rowOffsets(this.rows).at(-1)!);
  }

  find(key: string): RowPlace {
    return findRow(this.rows, (this.#starts ??= rowStarts(this.rows)), key);
  }

  /** Returns the pages that replace this one after a change of the row `key`. */
  update(key: string, change: RowChange): Page[] {
    const { start, end } = this.find(key);
    const old = start < end ? cellAt(this.rows, start) : undefined;
    const cell = change(old);
    if (cell === old) return [this];
    const row = encodeRow(key, cell);
    const bytes = this.bytes + row.length - (end - start);
    const isFull = bytes > treeLimits.pageBytes;
    // Rows that are added in order leave full pages behind.
    if (isFull && start === this.bytes) return [this, ...pagesOf(row)];
    if (isFull && end === 0) return [...pagesOf(row), this];
    const rows = concatBytes([this.rows.subarray(0, start), row, this.rows.subarray(end)]);
    if (isFull || bytes === 0) return pagesOf(rows);
    const size = this.size + Number(cell !== undefined) - Number(old !== undefined);
    const hash = (this.hash + hashRows(row) - hashRows(this.rows.subarray(start, end))) | 0;
    const added = withCell(this, cell);
    const lostLatest = entriesOf(old).some((e) => e.sequence === seenUpTo(added.writers, e.writer));
    const { writers, earliest } = lostLatest ? commitsIn(rows) : added;
    const page = new Page(rows, { size, writers, earliest, hash });
    if (bytes === this.bytes) page.#starts = this.#starts;
    return [page];
  }

  /** Returns a page with the rows of this one followed by those of `next`. */
  concat(next: Page): Page {
    return new Page(concatBytes([this.rows, next.rows]), {
      size: this.size + next.size,
      writers: joinSeen(this.writers, next.writers),
      earliest: Math.min(this.earliest, next.earliest),
      hash: (this.hash + next.hash) | 0,
    });
  }
}

/** Copies consecutive encoded rows into pages. A row that exceeds the page size gets its own. */
export function pagesOf(rows: Uint8Array): Page[] {
  const offsets = rowOffsets(rows);
  const size = offsets.length;
  if (size === 0) return [];
  if (size > 1 && rows.length > treeLimits.pageBytes) {
    const middle = offsets.find((offset) => offset >= rows.length / 2) ?? offsets.at(-1)!;
    return [...pagesOf(rows.subarray(0, middle)), ...pagesOf(rows.subarray(middle))];
  }
  const { writers, earliest } = commitsIn(rows);
  return [new Page(rows.slice(), { size, writers, earliest, hash: hashRows(rows, offsets) })];
}

/**
 * Tells from a page's summary whether all of its entries have been seen, or none, or possibly some.
 * @param isSeen whether a commit has been seen, and with it all earlier ones of its writer
 */
export function seenShare(
  { writers, earliest }: Page,
  isSeen: (writer: number, sequence: number) => boolean,
): "all" | "none" | "some" {
  const ids = writers.filter((_, index) => index % 2 === 0);
  if (ids.every((writer) => isSeen(writer, seenUpTo(writers, writer)))) return "all";
  return ids.some((writer) => isSeen(writer, earliest)) ? "some" : "none";
}

/** The part of a page's summary that describes the commits which wrote its rows. */
type Commits = Pick<Page, "writers" | "earliest">;

function commitsIn(rows: Uint8Array): Commits {
  let commits: Commits = { writers: nothingSeen, earliest: Infinity };
  for (const offset of rowOffsets(rows)) commits = withCell(commits, cellAt(rows, offset));
  return commits;
}

function withCell({ writers, earliest }: Commits, cell: RawCell | undefined): Commits {
  return {
    writers: joinSeen(writers, dotsOf(cell)),
    earliest: entriesOf(cell).reduce((low, entry) => Math.min(low, entry.sequence), earliest),
  };
}
