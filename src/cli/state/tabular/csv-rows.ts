/** Reads the rows of a CSV file, and guards against what spreadsheets and databases do to its cells. */
import type { FieldTypes } from "../../../views/field-types.ts";
import { unescaped } from "../../csv.ts";
import type { Batch, ReadLine } from "../copy-in.ts";
import type { HeadedText } from "../text-lines.ts";
import { CellError } from "./cell-remarks.ts";
import { valueOf } from "./cells.ts";
import { columnsOf, fieldsFor, keyNamesOf, type Column } from "./columns.ts";
import { openRecords, type Cell, type CsvRecord, type Header } from "./csv-records.ts";
import { DecimalMarks } from "./decimal-marks.ts";
import { onceSettled, type Rows } from "./once-settled.ts";
import { rejected, RowConverter } from "./row-converter.ts";
import type { RowFlags } from "./row-flags.ts";

/**
 * Reads a CSV file up to its header, and checks that.
 * @throws UsageError
 */
export async function openCsvRows(
  file: HeadedText,
  types: FieldTypes,
  flags: RowFlags,
): Promise<{ header: Header; converter: RowConverter; batches: AsyncIterable<Batch> }> {
  const expected = [...keyNamesOf(flags), ...Object.keys(types.fields)];
  const { header, batches: records } = await openRecords(
    file,
    (name) => fieldsFor(name, expected, types.paths).length > 0,
  );
  const columns = columnsOf(header, types, flags);
  const converter = new RowConverter(columns, types, flags.function);
  const marks = new DecimalMarks(flags.decimal === undefined ? columns : [], header);
  // Files that were joined repeat their header.
  const isData = ({ text }: CsvRecord): boolean => text.trim() !== header.text.trim();
  async function* read(): AsyncGenerator<Rows<CsvRecord>> {
    for await (const batch of records)
      yield { rows: batch.filter(isData), bytesRead: file.bytesRead };
  }
  const layout = { header, converter, marks, flags };
  async function* batches(): AsyncGenerator<Batch> {
    for await (const { rows, ...progress } of onceSettled(read(), marks))
      yield { lines: rows.map((record) => lineOf(record, layout)), ...progress };
  }
  return { header, converter, batches: batches() };
}

interface Layout {
  readonly header: Header;
  readonly converter: RowConverter;
  readonly marks: DecimalMarks;
  readonly flags: RowFlags;
}

function lineOf(record: CsvRecord, { header, converter, marks, flags }: Layout): ReadLine {
  const [{ cells }, { columns }] = [record, converter];
  if (cells.length !== columns.length)
    return rejected(record, {
      message: `the header has ${columns.length} columns, but this row has ${cells.length}; a cell that contains the separator needs quotes`,
    });
  return converter.lineOf(record, (at, type, options) => {
    const [cell, column] = [withoutEscapes(cells[at]!, flags), columns[at]!];
    const { text } = cell;
    if (cell === cells[at]) checkUnedited(text, column);
    if (header.delimiter === "\t" && column.stated === undefined && /\\[\\nrt]/.test(text))
      throw new CellError(text, "may have the escapes of PostgreSQL's COPY", copyAdvice);
    const { decimal, null: nullText } = flags;
    const likelyDecimal = marks.likelyMarkOf(at);
    return valueOf(cell, type, { ...options, decimal, likelyDecimal, null: nullText });
  });
}

/** What `COPY` writes by default looks like CSV with tabs, but has escapes instead of quotes. */
const copyAdvice =
  "write the file again with (FORMAT csv, HEADER), or keep the backslashes with --column NAME=text, or =json for JSON";

/** Returns the cell itself unless it is escaped. Quotes are no clue, because spreadsheets drop them. */
function withoutEscapes(cell: Cell, { apostrophes }: RowFlags): Cell {
  const text = apostrophes === "keep" ? cell.text : unescaped(cell.text);
  if (text === cell.text) return cell;
  if (apostrophes === "remove") return { text, isQuoted: true };
  const way = "add --apostrophes remove, or keep";
  throw new CellError(cell.text, "may be escaped for a spreadsheet, as find --csv does", way);
}

/** How spreadsheets save a long run of digits that they took for a number. */
const roundedText = /^\d(?:[.,]\d+)?E\+\d{2,3}$/;
/** How they save numbers from 12 digits on, and tiny ones: with only the first few digits. */
const roundedNumber =
  /^-?\d(?:(?:[.,]\d{1,5})?E\+0?(?:1[1-9]|[2-9]\d|[1-9]\d\d)|[.,]\d\dE-\d{2,3})$/;

/** Refuses what a spreadsheet or its user seems to have changed, unless `--column` states the type. */
function checkUnedited(text: string, { isKey, field, stated }: Column): void {
  if (isKey ? stated === "text" : stated !== undefined) return;
  const type = isKey ? "text" : field?.type;
  const way = `correct it, or keep it with --column NAME=${type ?? "text"}`;
  const isRounded =
    type === "text" ? roundedText.test(text) : type === "number" && roundedNumber.test(text.trim());
  if (isRounded) throw new CellError(text, "looks rounded by a spreadsheet", way);
  if (!isKey) return;
  if (text !== text.trim()) throw new CellError(text, "has spaces around it", way);
  if (/^(?:(?:grand |sub)?totals?|sum):?$/i.test(text))
    throw new CellError(text, "looks like a row of totals", way);
}
