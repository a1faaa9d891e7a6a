/** Finds the header and the separator of a CSV file, and streams its records. */
import { Parser, type Options } from "csv-parse";
import { parse } from "csv-parse/sync";
import { UsageError } from "../../usage-error.ts";
import { lineEnds, type HeadedText } from "../text-lines.ts";

export interface Header {
  readonly line: number;
  readonly text: string;
  readonly delimiter: string;
  readonly names: readonly string[];
}

export interface CsvRecord {
  /** The line of the file on which the record begins. */
  readonly line: number;
  readonly text: string;
  readonly cells: readonly Cell[];
}

export interface Cell {
  readonly text: string;
  /** Databases quote a text that would otherwise stand for NULL. */
  readonly isQuoted: boolean;
}

const headerLineMax = 50;
/** Keeps a quote that is never closed from filling the memory. */
const recordBytesMax = 16 * 1024 * 1024;
const batchSize = 1_000;
/** A batch also ends once its records have this many characters. */
const batchLength = 64 * 1024;

/** Reads up to the header, which is the first of the early lines with the most expected names. */
export async function openRecords(
  { head, rest }: HeadedText,
  isExpected: (name: string) => boolean,
): Promise<{ header: Header; batches: AsyncGenerator<readonly CsvRecord[]> }> {
  const header = headerIn(head.split(lineEnds, headerLineMax), isExpected);
  if (header === undefined)
    throw new UsageError("the file is empty: it has neither a header nor rows");
  const end = [...head.matchAll(lineEnds)][header.line - 1];
  async function* body(): AsyncGenerator<string> {
    if (end !== undefined) yield head.slice(end.index + end[0].length);
    yield* rest;
  }
  return { header, batches: recordsIn(body(), header) };
}

function headerIn(
  lines: readonly string[],
  isExpected: (name: string) => boolean,
): Header | undefined {
  const stated = /^"?sep=(.)/i.exec(lines[0]!)?.[1];
  const delimiters = stated === undefined ? [",", ";", "\t", "|"] : [stated];
  const candidates = lines.flatMap((text, at) =>
    delimiters.map((delimiter) => ({
      line: at + 1,
      text,
      delimiter,
      names: namesIn(text, delimiter),
    })),
  );
  const score = ({ names }: Header): number => new Set(names.filter(isExpected)).size;
  const isSplit = ({ names }: Header): number => Number(names.length > 1);
  return candidates
    .filter(({ text }) => text.trim() !== "")
    .sort((a, b) => score(b) - score(a) || isSplit(b) - isSplit(a))[0];
}

function namesIn(line: string, delimiter: string): readonly string[] {
  try {
    return parse(line, { delimiter, trim: true })[0] ?? [];
  } catch {
    return [];
  }
}

/** @throws UsageError at a misplaced quote, after which no record can be trusted */
async function* recordsIn(
  body: AsyncIterable<string>,
  header: Header,
): AsyncGenerator<readonly CsvRecord[]> {
  const records: CsvRecord[] = [];
  let cells: Cell[] = [];
  let line = header.line + 1;
  const parser = new Parser({
    ...dialectOf(header),
    cast: (text, { quoting }) => void cells.push({ text, isQuoted: quoting }),
    on_record: (_, { raw = "" }) => {
      if (cells.some(({ text }) => text.trim() !== ""))
        records.push({ line, text: raw.replace(/\r?\n$|\r$/, ""), cells });
      // The parser's own count takes a quoted CR LF for two lines.
      line += cells.reduce((sum, { text }) => sum + (text.match(lineEnds)?.length ?? 0), 1);
      cells = [];
      return null;
    },
  });
  // Errors arrive through the callbacks of `write` and `end`.
  parser.on("error", () => undefined);
  const feed = async (chunk?: string): Promise<void> => {
    const error = await new Promise<unknown>((resolve) =>
      chunk === undefined ? parser.end(resolve) : parser.write(chunk, resolve),
    );
    if (!(error instanceof Error)) return;
    throw new UsageError(
      `line ${line}, column ${cells.length + 1}: a quote is misplaced, or not closed within ` +
        `${recordBytesMax / 2 ** 20} MiB; put the whole cell in quotes, and double those inside it` +
        (header.delimiter === "\t" ? ", as PostgreSQL's COPY does with (FORMAT csv, HEADER)" : ""),
    );
  };
  for await (const chunk of body) {
    await feed(chunk);
    while (records.length >= batchSize) yield records.splice(0, batchSize);
    if (records.reduce((sum, { text }) => sum + text.length, 0) > batchLength)
      yield records.splice(0);
  }
  await feed();
  yield records;
}

function dialectOf({ text, delimiter }: Header): Options {
  return {
    delimiter,
    record_delimiter: ["\r\n", "\n", "\r"],
    // Spaces are data, unless the header shows that the file is padded with them.
    trim: text.includes(`${delimiter} `) || text.includes(` ${delimiter}`),
    relax_column_count: true,
    max_record_size: recordBytesMax,
    raw: true,
  };
}
