/** Reads rows that are JSON objects, one in each line, as PostgreSQL's `row_to_json` prints them. */
import { quote } from "../../../definition/checks/known-names.ts";
import type { FieldTypes } from "../../../views/field-types.ts";
import { UsageError } from "../../usage-error.ts";
import type { Batch, ReadLine } from "../copy-in.ts";
import { linesIn, type HeadedText } from "../text-lines.ts";
import { Backslashes, jsonReadingsOf } from "./backslashes.ts";
import { columnsOf } from "./columns.ts";
import { valueOfJson } from "./json-cells.ts";
import { endsInString, openedCountIn, partsOf } from "./json-text.ts";
import { onceSettled, type Rows } from "./once-settled.ts";
import { rejected, RowConverter, type Row } from "./row-converter.ts";
import type { RowFlags } from "./row-flags.ts";

/** The columns are those of the rows within this many characters, for a row may leave some out. */
const firstRowsLength = 256 * 1024;
/** Keeps a brace that is never closed from filling the memory. */
const openRowLengthMax = 16 * 1024 * 1024;

/** Whether an object begins in the first lines of a file. Above it, `psql` may have printed a heading. */
export function beginsWithJson(head: string): boolean {
  return /^(?:[^"\r\n]*\r?\n){0,5}[\s[]*\{\s*"[^"\r\n]+"\s*:/.test(head);
}

/**
 * Reads the first rows of a file, whose members name its columns, and checks those.
 * @throws UsageError
 */
export async function openJsonRows(
  file: HeadedText,
  types: FieldTypes,
  flags: RowFlags,
): Promise<{ converter: RowConverter; batches: AsyncIterable<Batch> }> {
  const rest = rowsIn(file);
  const first = await firstOf(rest);
  const converter = new RowConverter(
    // JSON tells the types of its values itself.
    columnsOf(headerOf(first.rows), { ...types, bySchema: {} }, flags),
    types,
    flags.function,
  );
  const backslashes = new Backslashes(flags.backslashes);
  const names = new Set(converter.columns.map(({ name }) => name));
  async function* read(): AsyncGenerator<Rows<Row>> {
    yield first;
    yield* rest;
  }
  async function* batches(): AsyncGenerator<Batch> {
    const layout = { converter, names, backslashes, flags };
    for await (const { rows, ...progress } of onceSettled(read(), backslashes))
      yield { lines: rows.map((row) => lineOf(row, layout)), ...progress };
  }
  return { converter, batches: batches() };
}

/**
 * Yields the rows of a file. A row takes several lines if a column of
 * the type `json` has line breaks.
 */
async function* rowsIn(file: HeadedText): AsyncGenerator<Rows<Row>> {
  let open: { line: number; text: string } | undefined;
  let depth = 0;
  for await (const { first, texts, bytesRead } of linesIn(file)) {
    const rows: Row[] = [];
    for (const [at, text] of texts.entries()) {
      if (open !== undefined) {
        open.text += `\n${text}`;
        depth += openedCountIn(text);
      } else if (/[^\s[\]]/.test(text)) {
        open = { line: first + at, text };
        // Doubled backslashes would confuse the count.
        depth = jsonReadingsOf(unlisted(text)).size > 0 ? 0 : openedCountIn(text);
      } else continue;
      if (depth > 0 && !endsInString(text) && open.text.length < openRowLengthMax) continue;
      rows.push({ line: open.line, text: unlisted(open.text) });
      open = undefined;
    }
    yield { rows, bytesRead };
  }
  if (open !== undefined) yield { rows: [open], bytesRead: file.bytesRead };
}

/** Joins the batches that hold the first rows. */
async function firstOf(batches: AsyncGenerator<Rows<Row>>): Promise<Rows<Row>> {
  let first: Rows<Row> = { rows: [], bytesRead: 0 };
  for (let length = 0; length < firstRowsLength;) {
    const next = await batches.next();
    if (next.done === true) break;
    const { rows, bytesRead } = next.value;
    first = { rows: [...first.rows, ...rows], bytesRead };
    length += rows.reduce((sum, { text }) => sum + text.length, 0);
  }
  return first;
}

/** Strips the brackets and commas of an array that has one row in each line. */
function unlisted(text: string): string {
  return text.replace(/^\s*\[(?=\s*\{)/, "").replace(/(?<=\})\s*[,\]]\s*$/, "");
}

function headerOf(rows: readonly Row[]): { line: number; names: readonly string[] } {
  const names = new Set<string>();
  for (const { text } of rows) {
    const [json] = jsonReadingsOf(text).values();
    for (const [name] of membersOf(json) ?? []) names.add(name);
  }
  const [first = { line: 1, text: "" }] = rows;
  const { line } = first;
  if (names.size === 0) throw new UsageError(`line ${line}: ${whyNoObject(first, {})}`);
  return { line, names: [...names] };
}

/** Returns the names of an object's members, each with its value as JSON. */
function membersOf(json = ""): readonly (readonly [name: string, json: string])[] | undefined {
  if (!json.trimStart().startsWith("{")) return undefined;
  const parts = partsOf(json);
  return parts.flatMap((part, at) =>
    at % 2 === 0 ? [[JSON.parse(part) as string, parts[at + 1]!] as const] : [],
  );
}

const noObject =
  "this is not a JSON object; print one in each line, as psql -At does with row_to_json";

interface Layout {
  readonly converter: RowConverter;
  /** The names of the file's columns. */
  readonly names: ReadonlySet<string>;
  readonly backslashes: Backslashes;
  readonly flags: RowFlags;
}

function lineOf(row: Row, { converter, names, backslashes, flags }: Layout): ReadLine {
  const [json, other] = backslashes.meaningsOf(row.text);
  if (other !== undefined)
    return rejected(row, {
      message: `COPY may have doubled the backslashes: add ${backslashes.flags}`,
    });
  const members = membersOf(json);
  if (members === undefined) return rejected(row, { message: whyNoObject(row, flags) });
  const cells = new Map<string, string>();
  for (const [name, value] of members) {
    if (!names.has(name))
      return rejected(row, {
        message: `the first rows have no column ${quote(name)}: give it to the first one, as null`,
      });
    if (cells.has(name))
      return rejected(row, {
        message: `two columns are named ${quote(name)}: rename one in the query`,
      });
    cells.set(name, value);
  }
  return converter.lineOf(row, (at, type, options) =>
    valueOfJson(cells.get(converter.columns[at]!.name) ?? "null", type, {
      ...options,
      decimal: flags.decimal,
    }),
  );
}

function whyNoObject({ line, text }: Row, { backslashes }: Pick<RowFlags, "backslashes">): string {
  if (backslashes !== undefined && membersOf([...jsonReadingsOf(text).values()][0]) !== undefined)
    return `this row does not fit --backslashes ${backslashes}`;
  const lastLine = line + text.split("\n").length - 1;
  if (!text.trimStart().startsWith("{")) return noObject;
  const row = lastLine > line ? `this row, which runs on to line ${lastLine},` : "this row";
  return `${row} is not valid JSON${syntaxErrorIn(text)}`;
}

function syntaxErrorIn(text: string): string {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    return `: ${(error as Error).message}`;
  }
}
