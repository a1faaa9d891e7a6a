/** A table of the same rows that the command line prints. Numbers are right-aligned. */
import type { ComponentChildren } from "preact";
import type { Row } from "../../views/rows.ts";
import { cellText } from "../texts.ts";

export interface TableProps {
  readonly label: string;
  readonly rows: readonly Row[];
  /** The text to show instead of the table if there are no rows. */
  readonly empty?: string;
  /** A column whose unique values identify the rows, so that focus follows a row that moves. */
  readonly by?: string;
  /** Custom cell renderers, by column name. Other columns show plain text. */
  readonly cells?: Readonly<Record<string, (text: string, index: number) => ComponentChildren>>;
}

export function Table({ label, rows, empty, by = "", cells = {} }: TableProps) {
  if (rows[0] === undefined) return empty === undefined ? null : <p class="quiet">{empty}</p>;
  const columns = Object.keys(rows[0]).map((name) => ({
    name,
    kind: rows.every((row) => typeof row[name] === "number" || row[name] === "") ? "number" : "",
  }));
  return (
    <div class="scroll" role="group" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {columns.map(({ name, kind }) => (
              <th key={name} scope="col" class={kind}>
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={row[by] ?? index}>
              {columns.map(({ name, kind }) => {
                const text = cellText(row[name]!);
                return (
                  <td key={name} class={kind}>
                    {cells[name]?.(text, index) ?? text}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
