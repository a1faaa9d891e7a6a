import { resultCells, resultRows } from "../../views/result-rows.ts";
import type { KeyResultView } from "../../views/views.ts";
import { csvOf } from "../csv.ts";
import { tableOf } from "../table.ts";
import type { Terminal } from "../terminal.ts";
import { jsonOf } from "../values.ts";

/** Prints what a query has returned for some keys: as a table, JSON lines or CSV. */
export function printResults(
  terminal: Terminal,
  results: readonly KeyResultView[],
  isCsv: boolean,
): void {
  if (results.length === 0) return;
  const items = results.map(({ key, result }) => ({ key, result: jsonOf(result) }));
  if (terminal.isJson) {
    for (const item of items) terminal.result(item, () => "");
    return;
  }
  terminal.result(items, () => {
    if (!isCsv) return tableOf(resultRows(items));
    const rows = resultCells(items);
    return csvOf(Object.keys(rows[0]!), rows);
  });
}
