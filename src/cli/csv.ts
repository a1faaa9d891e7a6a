/**
 * Formats rows as CSV (RFC 4180), escaped so that spreadsheets neither run users' texts as formulas
 * nor convert them.
 */

type Row = Readonly<Record<string, string | number | boolean | null>>;

/** The words for booleans in English, German, French, Spanish, Italian, Portuguese and Dutch spreadsheets. */
export const trueWords = "true|wahr|vrai|verdadero|vero|verdadeiro|waar";
export const falseWords = "false|falsch|faux|falso|onwaar";
const englishMonths = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec";
/** The months of the other languages that do not begin like the English ones. */
const otherMonths =
  "märz?|mrz|mai|okt(?:ober)?|dez(?:ember|embro)?|févr?|février|avr(?:il)?|juin|juil(?:let)?|août|déc(?:embre)?|" +
  "ene(?:ro)?|abr(?:il)?|ago(?:sto)?|dic(?:i?embre)?|gen(?:naio)?|mag(?:gio)?|giu(?:gno)?|lug(?:lio)?|" +
  "set(?:tembre|embro)?|ott(?:obre)?|fev(?:ereiro)?|maio|out(?:ubro)?|mrt|maart|mei";

/** Matches text that a spreadsheet might take for a formula, number, boolean or date. */
const convertible = new RegExp(
  `^(?:[^\\p{L}]|(?:${trueWords}|${falseWords})$|(?:${englishMonths})\\p{L}*[\\s./-]*\\d|(?:${otherMonths})[\\s./-]+\\d)`,
  "iu",
);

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
  return beforeFormulas(rest, (lead) => lead.replaceAll(/(?<=[;\t\r\n])'/g, ""));
}

function cellOf(cell: Row[string] = ""): string {
  // A spreadsheet with a decimal comma would take 1.234 for 1234.
  if (typeof cell !== "string") return String(cell ?? "").replace(/\.\d{3}$/, "$&0");
  const text = beforeFormulas(cell, (lead) => lead.replaceAll(/[;\t\r\n]/g, "$&'"));
  return `"${convertible.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/**
 * Edits each stretch that leads from a separator to the sign of a formula, where a cell could begin
 * if semicolons or tabs separate the columns. A stretch may hold apostrophes of its own, so that
 * escaping it can be undone.
 */
function beforeFormulas(text: string, edit: (lead: string) => string): string {
  return text.replaceAll(/[;\t\r\n][\s"']*([=+@-])?/g, (lead, sign) => (sign ? edit(lead) : lead));
}
