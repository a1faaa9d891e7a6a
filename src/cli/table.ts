/** Formats rows as text columns, with numbers aligned to the right. */
import type { Row } from "../views/rows.ts";

/** Formats rows as a table whose columns are the fields of the first row. */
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

/** Formats several tables, one below the other, and skips empty ones. */
export function tablesOf(...tables: readonly (readonly Row[])[]): string {
  return tables
    .filter((rows) => rows.length > 0)
    .map(tableOf)
    .join("\n\n");
}

function shown(cell: string | number): string {
  return typeof cell === "number" ? cell.toLocaleString("en-US") : cell;
}
