/**
 * Selects the rows of a table's `page`. A plain cursor is the key of a page's last row, as URL-safe text.
 * Handlers and queries get it encrypted, because they may hide that row from their callers.
 */
import { decodeBase64, encodeBase64 } from "../../codec/base64.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { endsOf, spanGrowth } from "../../model/cursor-span.ts";
import { winner, type CellEntry } from "../crdt/cell-entry.ts";
import { decodeRowKey, encodeRowKey, tableRefusal } from "./row-key.ts";
import type { Bounds, PageRange } from "./row-range.ts";
import type { TableNode } from "./table-node.ts";

/** Half of what a query may return, which leaves room for what it adds to the rows. */
const pageBytesMax = 512 * 1024;

/** Encrypts and decrypts cursors. `table` names the key and the field to which they belong. */
export interface CursorCipher {
  seal(table: TableName, plain: string): string;
  /** Returns `undefined` for a cursor of another table, or a forged one. */
  open(table: TableName, cursor: string): string | undefined;
}

export type TableName = readonly [entity: string, field: string];

type Row = readonly [key: string, cell: CellEntry];

/**
 * @param cipher is absent for code whose cursors reach no caller, such as `migrate`
 * @throws DataError `invalid_argument` for a malformed cursor
 */
export function rowPage(
  table: TableNode,
  range: PageRange,
  name: TableName,
  cipher: CursorCipher | undefined,
): { readonly rows: readonly Row[]; readonly cursor?: string } {
  const { from, to } = endsOf(range.cursor);
  const room = to === undefined ? range.limit : range.limit * spanGrowth;
  const bounds = narrowed(range, keyOf(from, name, cipher), keyOf(to, name, cipher));
  const rows: Row[] = [];
  let bytes = 0;
  for (const [key, cell] of table.rows({ ...range, ...bounds })) {
    bytes += key.length + winner(cell).bytes;
    if (rows.length === room || (bytes > pageBytesMax && rows.length > 0)) {
      rows.splice(range.limit);
      const plain = cursorOf(rows.at(-1)![0]);
      return { rows, cursor: cipher?.seal(name, plain) ?? plain };
    }
    rows.push([key, cell]);
  }
  return { rows };
}

/** Returns the part of a range that is read after the key `after`, up to and including `last`. */
function narrowed(range: PageRange, after?: string, last?: string): Bounds {
  const [low = range.from, high = range.to] = range.descending
    ? [last, after]
    : [after, last].map((key) => key?.concat("\0"));
  const from = low > range.from ? low : range.from;
  const to = high < range.to ? high : range.to;
  return { from, to: to < from ? from : to };
}

function cursorOf(key: string): string {
  const text = encodeBase64(encodeValue(decodeRowKey(key)));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "~");
}

function keyOf(
  cursor: string | undefined,
  name: TableName,
  cipher: CursorCipher | undefined,
): string | undefined {
  if (!cursor) return undefined;
  const [, place] = name;
  const plain = cipher === undefined ? cursor : (cipher.open(name, cursor) ?? "");
  const text = plain.replaceAll("-", "+").replaceAll("_", "/").replaceAll("~", "=");
  try {
    return encodeRowKey(decodeValue(decodeBase64(text) ?? new Uint8Array()), place);
  } catch {
    const advice = "start again without one";
    throw tableRefusal(place, `cursor must come from an earlier page of this table; ${advice}`);
  }
}
