/** Writes the lines of a file into a cluster, and shows the progress. */
import { stat } from "node:fs/promises";
import { Progress } from "../progress.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { linesOf, type TextOptions } from "./text-lines.ts";
import { LineWriter, type Line, type LineWriterOptions, type Remark } from "./write-lines.ts";

export interface CopyingIn extends LineWriterOptions, Pick<TextOptions, "flags"> {
  /** The file to read, or "-" for standard input. */
  readonly path: string;
  /** How many bytes of the file to read. The default is all of them. */
  readonly bytes?: number;
  readonly terminal: Terminal;
  /** Precedes the progress, if this is one of several passes over the file. */
  readonly label?: string | undefined;
  /** Transforms a line before it is written. Returning "" skips the line. */
  readonly edit?: (text: string) => string;
  /** The file's lines, if it has to be converted to JSON. */
  readonly batches?: AsyncIterable<Batch> | undefined;
  /** Decides whether a line is written. */
  readonly admits?: (line: Line) => boolean;
}

export interface Batch {
  readonly lines: readonly ReadLine[];
  readonly bytesRead: number;
  /** Precedes the progress while the file is only being read. */
  readonly label?: string;
}

export interface ReadLine extends Line {
  /** Why the line cannot be sent to a node. */
  readonly problems?: readonly Remark[];
  readonly warnings?: readonly Remark[];
}

/**
 * Writes a file's lines into the cluster, and returns how many were written or already up to date.
 */
export async function copyIn(copying: CopyingIn): Promise<Pick<LineWriter, "written" | "same">> {
  const { path, terminal, bytes, batches = jsonLinesOf(copying) } = copying;
  const size = bytes ?? (await sizeOf(path));
  const writer = new LineWriter(copying);
  const progress = new Progress(terminal);
  let lineCount = 0;
  for await (const { lines: read, bytesRead, label = copying.label } of batches) {
    const lines = read.filter((line) => isToBeSent(line, copying));
    await writer.write(lines);
    lineCount += lines.length;
    progress.show(lineCount, size && bytesRead / size, label);
  }
  await writer.end();
  return writer;
}

/** Reports what is wrong or doubtful about a line, and returns whether the nodes get it. */
function isToBeSent(line: ReadLine, { refused, warned, admits }: CopyingIn): boolean {
  const { problems: remarks, warnings = [] } = line;
  if (warnings.length > 0) warned?.(line, warnings);
  if (remarks === undefined) return admits?.(line) ?? true;
  refused(line, { code: "invalid_argument", message: remarks[0]!.message, remarks });
  return false;
}

async function* jsonLinesOf({
  path,
  bytes,
  flags,
  edit = cleaned,
}: CopyingIn): AsyncGenerator<Batch> {
  let [isChecked, hasFunctions] = [false, false];
  for await (const { first, texts, bytesRead } of linesOf(path, { bytesMax: bytes, flags })) {
    const lines = texts
      .map((text, at): ReadLine => ({ number: first + at, text: edit(text) }))
      .filter(({ text }) => text !== "");
    if (!isChecked) checkBeginning(path, lines);
    isChecked ||= lines.length > 0;
    hasFunctions ||= lines.some(({ text }) => /"function"\s*:/.test(text));
    yield { lines: hasFunctions ? lines : lines.map(rejectedIfRow), bytesRead };
  }
}

/** In a file that names no function, a line of JSON is probably a row, whose flag is missing. */
function rejectedIfRow(line: ReadLine): ReadLine {
  const message =
    "the lines name no function: if they are a table's rows, add --function NAME --key COLUMN";
  return /^\[?\{\s*"/.test(line.text) ? { ...line, problems: [{ message }] } : line;
}

/** Strips the brackets and commas of a JSON array that has one item per line. */
function cleaned(text: string): string {
  const line = text.trim().replace(/,$/, "");
  return line === "[" || line === "]" ? "" : line;
}

/** @throws UsageError if a file's first lines show that it has another format */
function checkBeginning(path: string, lines: readonly Line[]): void {
  if (lines[0]?.text === "{") {
    const way = "put each record on one line, as jq -c does";
    throw new UsageError(
      `${path}, line ${lines[0].number}: this record spans several lines; ${way}`,
    );
  }
  const hasJson = lines.some(({ text }) => text.includes('"function":') || /^[[{]/.test(text));
  if (!hasJson && lines.length > 1 && lines.some(({ text }) => /[,;|\t]/.test(text)))
    throw new UsageError(
      `${path} has no lines of JSON: if it is CSV, add --function NAME --key COLUMN`,
    );
}

async function sizeOf(path: string): Promise<number | undefined> {
  if (path === "-") return undefined;
  try {
    const { size } = await stat(path);
    return size;
  } catch {
    throw new UsageError(`there is no file ${path}`);
  }
}
