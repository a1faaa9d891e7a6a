/** Rows of text in columns; numbers stand to the right. */
import type { Row } from "../views/rows.ts";

/** The names of the columns are those of the first row's fields. */
export function tableOf(rows: readonly Row[]): string {
  const names = Object.keys(rows[0] ?? {});
  const columns = names.map((name) => {
    const cells = rows.map((row) => row[name] ?? "");
    const isNumeric = cells.every((cell) => typeof cell === "number" || cell === "");
    const texts = [name, ...cells.map((cell) => shown(cell))];
    const width = texts.reduce((most, { length }) => Math.max(most, length), 0);
    return texts.map((text) => (isNumeric ? text.padStart(width) : text.padEnd(width)));
  });
  return Array.from({ length: rows.length + 1 }, (_, line) =>
    `  ${columns.map((column) => column[line]).join("  ")}`.trimEnd(),
  ).join("\n");
}

/** One below the other; those without rows are left out. */
export function tablesOf(...tables: readonly (readonly Row[])[]): string {
  return tables
    .filter((rows) => rows.length > 0)
    .map(tableOf)
    .join("\n\n");
}

function shown(cell: string | number): string {
  return typeof cell === "number" ? cell.toLocaleString("en-US") : cell;
}
