/**
 * Opens a file that holds a table, as CSV or as lines of JSON, and turns its rows into the lines that
 * nodes import, one key for each.
 */
import type { FieldTypes } from "../../../views/field-types.ts";
import { UsageError } from "../../usage-error.ts";
import type { Batch } from "../copy-in.ts";
import { openText, readHead } from "../text-lines.ts";
import { missingIn } from "./columns.ts";
import { openCsvRows } from "./csv-rows.ts";
import { beginsWithJson, openJsonRows } from "./json-rows.ts";
import { checkChoices, type RowFlags } from "./row-flags.ts";

export interface RowsFile {
  /** The header of a CSV file. Lines of JSON have none. */
  readonly header: { readonly line: number; readonly text: string } | undefined;
  /** The function's fields that no column fills. */
  readonly missingFields: readonly string[];
  /** The columns whose missing values have left a field at an initial value other than `null`, in the rows so far. */
  readonly defaultedColumns: ReadonlySet<string>;
  readonly batches: AsyncIterable<Batch>;
}

/**
 * Opens a file of rows and checks its columns.
 * @throws UsageError
 */
export async function openRows(
  path: string,
  types: FieldTypes,
  flags: RowFlags,
): Promise<RowsFile> {
  checkChoices(flags);
  const file = await readHead(openText(path, { flags }));
  const isJson = beginsWithJson(file.head);
  const others = isJson ? (["null", "apostrophes"] as const) : (["backslashes"] as const);
  const stray = others.find((name) => flags[name] !== undefined);
  if (stray !== undefined)
    throw new UsageError(`--${stray} does not apply to ${isJson ? "lines of JSON" : "CSV"}`);
  const { header, converter, batches } = isJson
    ? { header: undefined, ...(await openJsonRows(file, types, flags)) }
    : await openCsvRows(file, types, flags);
  const { columns, defaultedColumns } = converter;
  return { header, missingFields: missingIn(columns, types), defaultedColumns, batches };
}
