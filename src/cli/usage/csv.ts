/**
 * Formats rows as CSV (RFC 4180), escaped so that spreadsheets neither run user names as formulas
 * nor convert them.
 */
import type { Row } from "../../views/rows.ts";

/** Matches text that a spreadsheet might take for a formula, number, boolean or date. */
const convertible =
  /^(?:[^\p{L}]|(?:true|false)$|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*[\s./-]*\d)/iu;

/** Formats rows as CSV. The caller adds the final line feed. */
export function csvOf(columns: readonly string[], rows: readonly Row[]): string {
  const lines = rows.map((row) => columns.map((name) => cellOf(row[name] ?? "")).join(","));
  const text = `${[columns.join(","), ...lines].join("\r\n")}\r`;
  // Excel takes a file for UTF-8 only with a byte-order mark.
  return /\P{ASCII}/u.test(text) ? `\uFEFF${text}` : text;
}

function cellOf(cell: string | number): string {
  if (typeof cell === "number") return String(cell);
  // Where semicolons or tabs separate the columns, a formula could also begin after one of them.
  const text = cell.replaceAll(/(?<=[;\t\r\n])(?=[\s"]*[=+@-])/g, "'");
  return `"${convertible.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}
