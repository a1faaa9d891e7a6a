/** Turns the records of a CSV file into the lines that nodes import, one key for each. */
import { quote } from "../../../definition/checks/known-names.ts";
import type { FieldTypes } from "../../../views/field-types.ts";
import { unescaped } from "../../csv.ts";
import { UsageError } from "../../usage-error.ts";
import type { Batch, ReadLine } from "../copy-in.ts";
import { openText } from "../text-lines.ts";
import { refusal, valueOf, type Notation } from "./cells.ts";
import {
  columnsOf,
  fieldsFor,
  keyNamesOf,
  missingIn,
  type Column,
  type ColumnFlags,
} from "./columns.ts";
import { DecimalMarks } from "./decimal-marks.ts";
import { openRecords, type Cell, type CsvRecord, type Header } from "./records.ts";
import { Spool } from "./spool.ts";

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
  /** The fields that an empty cell has left at an initial value other than `null`, in the rows so far. */
  readonly defaultedFields: ReadonlySet<string>;
  readonly batches: AsyncIterable<Batch>;
}

/**
 * Opens a CSV file and checks its header.
 * @param tell receives what has been assumed about the file's numbers
 * @throws UsageError
 */
export async function openCsv(
  path: string,
  types: FieldTypes,
  flags: CsvFlags,
  tell: (note: string) => void,
): Promise<CsvFile> {
  const { fields, paths } = types;
  const decimal = ([".", ","] as const).find((mark) => mark === flags.decimal);
  if (decimal !== flags.decimal) throw new UsageError("--decimal takes . or ,");
  if (![undefined, "keep", "remove"].includes(flags.apostrophes))
    throw new UsageError("--apostrophes takes keep or remove");
  const file = openText(path, { encoding: flags.encoding });
  const expected = [...keyNamesOf(flags), ...Object.keys(fields)];
  const { header, batches } = await openRecords(
    file.chunks,
    (name) => fieldsFor(name, expected, paths).length > 0,
  );
  checkDecoded(header.text, flags);
  const columns = columnsOf(header, types, flags);
  // Files that were joined repeat their header.
  const isData = ({ text }: CsvRecord): boolean => text.trim() !== header.text.trim();
  async function* read(): AsyncGenerator<Rows> {
    for await (const records of batches)
      yield { records: records.filter(isData), bytesRead: file.bytesRead };
  }
  const defaultedFields = new Set<string>();
  const convert = ({ records, bytesRead }: Rows, marks?: DecimalMarks): Batch => {
    const notations = columns.map((_, at) => ({
      null: flags.null,
      decimal,
      ...marks?.notationOf(at),
    }));
    const lines = records.map((one) =>
      lineOf(one, { columns, notations, flags, types }, defaultedFields),
    );
    return { lines, bytesRead };
  };
  const marks = new DecimalMarks(decimal === undefined ? columns : [], header);
  return {
    header,
    missingFields: missingIn(columns, types),
    defaultedFields,
    batches: converted(read(), marks, convert, tell),
  };
}

interface Rows {
  readonly records: readonly CsvRecord[];
  readonly bytesRead: number;
}

/**
 * Converts rows as they come, up to the first number that can be read in two ways. From there on
 * they wait for the end of the file, any row of which may show what that number means.
 */
async function* converted(
  source: AsyncIterable<Rows>,
  marks: DecimalMarks,
  convert: (rows: Rows, marks?: DecimalMarks) => Batch,
  tell: (note: string) => void,
): AsyncGenerator<Batch> {
  const waiting = new Spool<Rows>();
  try {
    for await (const rows of source) {
      marks.add(rows.records);
      if (marks.isInDoubt) {
        await waiting.add(rows).catch(noRoom);
        yield { lines: [], bytesRead: rows.bytesRead, label: "checking numbers  " };
      } else yield convert(rows);
    }
    for (const note of marks.notes) tell(note);
    for await (const rows of waiting.items()) yield convert(rows, marks);
  } finally {
    await waiting.close();
  }
}

function noRoom({ message }: Error): never {
  throw new UsageError(
    `the rows cannot be set aside until their decimal mark is known (${message}): add --decimal . or --decimal , or point TMPDIR to a folder with room`,
  );
}

interface Layout {
  readonly columns: readonly Column[];
  readonly notations: readonly Notation[];
  readonly flags: CsvFlags;
  readonly types: FieldTypes;
}

function lineOf(
  { line, text, cells }: CsvRecord,
  { columns, notations, flags, types: { fields, paths } }: Layout,
  defaultedFields: Set<string>,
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
      if (cell === cells[at]) checkUnedited(cell.text, column);
      if (isKey) entry.key = keyOf(cell, notations[at]!);
      if (field !== undefined) entry.state[field.name] = valueOf(cell, field.type, notations[at]!);
      else if (!isKey && cell.text.trim() !== "")
        throw refusal(cell.text, 'has no header: add one, or --column "=skip"');
    } catch (error) {
      return refused(`column ${at + 1} (${quote(name)}): ${(error as Error).message}`);
    }
  }
  fillNulls(entry.state, columns);
  // An empty state would delete the key, or not create it.
  if (Object.values(entry.state).every((value) => value === undefined))
    return refused("this row has a key but no value, and a key without state does not exist");
  noteDefaulted(entry.state, fields, defaultedFields);
  entry.state = nested(entry.state, paths);
  return { number: line, text: JSON.stringify(entry), original: text };
}

/** Moves the fields of records, such as `profile.name`, into their records. */
function nested(
  flat: Record<string, unknown>,
  paths: FieldTypes["paths"] = {},
): Record<string, unknown> {
  const state: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(flat)) {
    const path = paths[name];
    if (path === undefined) state[name] = value;
    else ((state[path[0]] ??= {}) as Record<string, unknown>)[path[1]] = value;
  }
  return state;
}

function fillNulls(state: Record<string, unknown>, columns: readonly Column[]): void {
  for (const { field, isNullable } of columns)
    if (field !== undefined && isNullable) state[field.name] ??= null;
}

/** Adds the fields that the empty cells of a row leave at an initial value other than `null`. */
function noteDefaulted(
  state: Record<string, unknown>,
  fields: FieldTypes["fields"],
  names: Set<string>,
): void {
  for (const [name, value] of Object.entries(state))
    if (value === undefined && fields[name] !== "unknown") names.add(name);
}

/** Returns the cell itself unless it is escaped. Quotes are no clue, because spreadsheets drop them. */
function withoutEscapes(cell: Cell, { apostrophes }: CsvFlags): Cell {
  const text = apostrophes === "keep" ? cell.text : unescaped(cell.text);
  if (text === cell.text) return cell;
  if (apostrophes === "remove") return { text, isQuoted: true };
  const way = "add --apostrophes remove, or keep";
  throw refusal(cell.text, `may be escaped for a spreadsheet, as find --csv does: ${way}`);
}

function keyOf(cell: Cell, notation: Notation): string {
  const key = (valueOf(cell, "text", notation) ?? "") as string;
  if (key === "") throw new UsageError("the key is missing");
  return key;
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
  if (isRounded) throw refusal(text, `looks rounded by a spreadsheet: ${way}`);
  if (!isKey) return;
  if (text !== text.trim()) throw refusal(text, `has spaces around it: ${way}`);
  if (/^(?:(?:grand |sub)?totals?|sum):?$/i.test(text))
    throw refusal(text, `looks like a row of totals: ${way}`);
}

function checkDecoded(text: string, { encoding }: CsvFlags): void {
  if (encoding !== undefined || !text.includes("\uFFFD")) return;
  throw new UsageError(
    "the text is not UTF-8: save the file as CSV in UTF-8, or add --encoding, such as windows-1252",
  );
}
