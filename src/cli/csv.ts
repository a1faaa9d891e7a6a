/**
 * Formats rows as CSV (RFC 4180), escaped so that spreadsheets neither run users' texts as formulas
 * nor convert them.
 */

type Row = Readonly<Record<string, string | number | boolean | null>>;

/** Matches text that a spreadsheet might take for a formula, number, boolean or date. */
const convertible =
  /^(?:[^\p{L}]|(?:true|false)$|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*[\s./-]*\d)/iu;

/**
 * Formats rows as CSV, below a header. The caller adds the final line feed.
 * @param hasMore whether `csvLines` may add further rows
 */
export function csvOf(columns: readonly string[], rows: readonly Row[], hasMore = false): string {
  const header = columns.map((name) => (/^[a-z]\w*$/i.test(name) ? name : cellOf(name)));
  const text = `${header.join(",")}\r${rows.length > 0 ? "\n" : ""}${csvLines(columns, rows)}`;
  // Excel takes a file for UTF-8 only with a byte-order mark.
  return hasMore || /\P{ASCII}/u.test(text) ? `\uFEFF${text}` : text;
}

/** Formats rows as CSV without a header. The caller adds the final line feed. */
export function csvLines(columns: readonly string[], rows: readonly Row[]): string {
  return rows.map((row) => `${columns.map((name) => cellOf(row[name])).join(",")}\r`).join("\n");
}

/** Removes the apostrophes with which `csvOf` protects a text. */
export function unescaped(text: string): string {
  const rest = text.startsWith("'") && convertible.test(text.slice(1)) ? text.slice(1) : text;
  return rest.replaceAll(/(?<=[;\t\r\n])'(?=[\s"]*[=+@-])/g, "");
}

function cellOf(cell: Row[string] = ""): string {
  if (typeof cell !== "string") return String(cell ?? "");
  // Where semicolons or tabs separate the columns, a formula could also begin after one of them.
  const text = cell.replaceAll(/(?<=[;\t\r\n])(?=[\s"]*[=+@-])/g, "'");
  return `"${convertible.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}
