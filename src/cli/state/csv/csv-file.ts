/** Turns the records of a CSV file into the lines that nodes import, one key for each. */
import { quote } from "../../../definition/checks/known-names.ts";
import type { FieldTypes } from "../../../views/field-types.ts";
import { unescaped } from "../../csv.ts";
import { UsageError } from "../../usage-error.ts";
import type { Batch, ReadLine } from "../copy-in.ts";
import { openText } from "../text-lines.ts";
import { readingsOf, refusal, valueOf, type DecimalMark, type Notation } from "./cells.ts";
import { columnsOf, keyNamesOf, matching, type Column, type ColumnFlags } from "./columns.ts";
import { openRecords, type Cell, type CsvRecord, type Header } from "./records.ts";

export interface CsvFlags extends ColumnFlags {
  readonly function: string;
  readonly decimal?: string;
  readonly null?: string;
  readonly apostrophes?: string;
  readonly encoding?: string;
}

export interface CsvFile {
  readonly header: Header;
  /** The function's fields that no column fills. */
  readonly missingFields: readonly string[];
  readonly batches: AsyncIterable<Batch>;
}

/**
 * Opens a CSV file and checks its header.
 * @throws UsageError
 */
export async function openCsv(
  path: string,
  fields: FieldTypes["fields"],
  flags: CsvFlags,
): Promise<CsvFile> {
  const decimal = ([".", ","] as const).find((mark) => mark === flags.decimal);
  if (decimal !== flags.decimal) throw new UsageError("--decimal takes . or ,");
  if (![undefined, "keep", "remove"].includes(flags.apostrophes))
    throw new UsageError("--apostrophes takes keep or remove");
  const file = openText(path, { encoding: flags.encoding });
  const expected = [...keyNamesOf(flags), ...Object.keys(fields)];
  const { header, batches } = await openRecords(
    file.chunks,
    (name) => matching(name, expected).length > 0,
  );
  checkDecoded(header.text, flags);
  const columns = columnsOf(header, fields, flags);
  // Files that were joined repeat their header.
  const isData = ({ text }: CsvRecord): boolean => text.trim() !== header.text.trim();
  async function* converted(): AsyncGenerator<Batch> {
    let notation: Notation | undefined;
    for await (const records of batches) {
      notation ??= {
        null: flags.null,
        ...(decimal ? { decimal } : decimalIn(records, columns, header)),
      };
      const lines = records
        .filter(isData)
        .map((record) => lineOf(record, columns, notation!, flags));
      yield { lines, bytesRead: file.bytesRead };
    }
  }
  const missingFields = Object.keys(fields).filter(
    (name) => !columns.some(({ field }) => field?.name === name),
  );
  return { header, missingFields, batches: converted() };
}

/** Learns the decimal mark from the numbers that can be read in only one way, if they agree. */
function decimalIn(
  records: readonly CsvRecord[],
  columns: readonly Column[],
  { delimiter }: Header,
): Notation {
  const marks = new Set<DecimalMark>(
    records
      .flatMap(({ cells }) => cells.filter((_, at) => columns[at]?.field?.type === "number"))
      .map(({ text }) => [...readingsOf(text.trim()).keys()])
      .flatMap((fitting) => (fitting.length === 1 ? fitting : [])),
  );
  if (marks.size === 1) return { decimal: [...marks][0] };
  // Spreadsheets with a decimal comma separate cells with semicolons or tabs.
  return { prefersPoint: marks.size === 0 && delimiter !== ";" && delimiter !== "\t" };
}

function lineOf(
  { line, text, cells }: CsvRecord,
  columns: readonly Column[],
  notation: Notation,
  flags: CsvFlags,
): ReadLine {
  const refused = (problem: string): ReadLine => ({ number: line, text, problem });
  if (cells.length !== columns.length)
    return refused(
      `the header has ${columns.length} columns, but this row has ${cells.length}; a cell that contains the separator needs quotes`,
    );
  const entry = { function: flags.function, key: "", state: {} as Record<string, unknown> };
  for (const [at, column] of columns.entries()) {
    const { name, isKey, field, stated } = column;
    if (stated === "skip" && !isKey) continue;
    try {
      const cell = withoutEscapes(cells[at]!, flags);
      checkDecoded(cell.text, flags);
      if (isKey) entry.key = keyOf(cell, column, notation);
      if (field !== undefined) entry.state[field.name] = valueOf(cell, field.type, notation);
      else if (!isKey && cell.text.trim() !== "")
        throw refusal(cell.text, 'has no header: add one, or --column "=skip"');
    } catch (error) {
      return refused(`column ${at + 1} (${quote(name)}): ${(error as Error).message}`);
    }
  }
  // An empty state would delete the key, or not create it.
  if (Object.values(entry.state).every((value) => value === undefined))
    return refused("this row has a key but no value, and a key without state does not exist");
  return { number: line, text: JSON.stringify(entry), original: text };
}

function withoutEscapes(cell: Cell, { apostrophes }: CsvFlags): Cell {
  const text = apostrophes === "keep" ? cell.text : unescaped(cell.text);
  if (apostrophes === "remove") return { ...cell, text };
  if (text === cell.text || !cell.isQuoted) return cell;
  const way = "add --apostrophes remove, or keep";
  throw refusal(cell.text, `may be escaped for a spreadsheet, as find --csv does: ${way}`);
}

function keyOf(cell: Cell, { stated }: Column, notation: Notation): string {
  const key = (valueOf(cell, "text", notation) ?? "") as string;
  if (key === "") throw new UsageError("the key is missing");
  if (stated === "text") return key;
  const way = "correct it, or keep it with --column NAME=text";
  if (key !== key.trim()) throw refusal(key, `has spaces around it: ${way}`);
  if (/^\d(?:[.,]\d+)?E\+\d\d$/.test(key))
    throw refusal(key, `looks rounded by a spreadsheet: ${way}`);
  if (/^(?:(?:grand |sub)?totals?|sum):?$/i.test(key))
    throw refusal(key, `looks like a row of totals: ${way}`);
  return key;
}

function checkDecoded(text: string, { encoding }: CsvFlags): void {
  if (encoding !== undefined || !text.includes("\uFFFD")) return;
  throw new UsageError(
    "the text is not UTF-8: save the file as CSV in UTF-8, or add --encoding, such as windows-1252",
  );
}
