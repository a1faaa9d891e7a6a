/**
 * A page's cursor: the position of its last match, as URL-safe text. It needs no signature, because
 * conditions and grants apply whatever the position is.
 */
import { invalid } from "../../../definition/checks/options.ts";
import type { LatticeError } from "../../../model/error.ts";
import { checkValue } from "../../../model/value-check.ts";
import type { FindQuery } from "../query/query.ts";
import { sortValue, type Row } from "../query/row.ts";

export function cursorAfter(row: Row, { order = "", descending }: FindQuery): string {
  return Buffer.from(JSON.stringify([order, descending, row.key, sortValue(row, order)])).toString(
    "base64url",
  );
}

/** Returns the `after` option that a cursor stands for. The search validates its value. */
export function positionOf(cursor: string, { order = "", descending }: FindQuery): unknown {
  const [name, isDescending, key, value] = partsOf(cursor);
  if (name === order && isDescending === descending && typeof key === "string")
    return { key, values: { [order]: value ?? null } };
  throw invalid("page", "cursor must come from an earlier page of a search in the same order");
}

/** Whether a search was refused for its cursor, which usually comes from a function's caller. */
export function isBadCursor({ code, message }: LatticeError): boolean {
  return code === "invalid_argument" && message.startsWith("page: cursor must");
}

function partsOf(cursor: string): readonly unknown[] {
  try {
    const parts = checkValue(JSON.parse(Buffer.from(cursor, "base64url").toString()), "cursor");
    return Array.isArray(parts) ? parts : [];
  } catch {
    return [];
  }
}
