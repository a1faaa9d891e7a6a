/**
 * A page's cursor: the position of its last match, as URL-safe text. It needs no signature, because
 * conditions and grants apply whatever the position is. Functions get it encrypted (`../cursor-keys`).
 */
import type { SearchPage } from "../../../definition/search.ts";
import { spanGrowth } from "../../../model/cursor-span.ts";
import { LatticeError } from "../../../model/error.ts";
import { checkValue } from "../../../model/value-check.ts";
import { isIndexValue } from "../query/conditions.ts";
import type { FindQuery } from "../query/query.ts";
import { sortValue, type Row } from "../query/row.ts";

/** The refusal of a search for its cursor, which usually comes from a function's caller. */
export class CursorError extends LatticeError {
  constructor(origin: string) {
    super("invalid_argument", `page: cursor must come from an earlier page ${origin}`);
  }
}

export function cursorAfter(row: Row, { order = "", descending }: FindQuery): string {
  return Buffer.from(JSON.stringify([order, descending, row.key, sortValue(row, order)])).toString(
    "base64url",
  );
}

/** Adds the name of the searched function to a plain cursor. */
export function boundTo(functionName: string, cursor: string): string {
  return Buffer.from(JSON.stringify([...partsOf(cursor), functionName])).toString("base64url");
}

/**
 * Whether a decrypted cursor is one of this function. Keys and tasks may still hold cursors that
 * 0.8.0 has encrypted without a name, and those fit every function.
 */
export function isBoundTo(functionName: string, cursor: string): boolean {
  return (partsOf(cursor)[4] ?? functionName) === functionName;
}

/** Returns the `after` option that a cursor stands for. */
export function positionOf(cursor: string, { order = "", descending }: FindQuery): Row {
  const [name, isDescending, key, value = null] = partsOf(cursor);
  if (
    name === order &&
    isDescending === descending &&
    typeof key === "string" &&
    isIndexValue(value)
  )
    return { key, values: { [order]: value } };
  throw new CursorError("of a search in the same order");
}

/** Drops the matches behind the cursor `to`. If they do not reach it, their first part is returned. */
export function cutToSpan(found: SearchPage<Row>, to: string, search: FindQuery): SearchPage<Row> {
  const end = to === "" ? undefined : positionOf(to, search);
  const side = (row: Row): number => (end ? search.compare(row, end) : -1);
  const { items, hasMore } = found;
  return hasMore && side(items.at(-1)!) < 0
    ? { ...found, items: items.slice(0, Math.ceil(items.length / spanGrowth)) }
    : { ...found, items: items.filter((row) => side(row) <= 0), hasMore: false };
}

function partsOf(cursor: string): readonly unknown[] {
  try {
    const parts = checkValue(JSON.parse(Buffer.from(cursor, "base64url").toString()), "cursor");
    return Array.isArray(parts) ? parts : [];
  } catch {
    return [];
  }
}
