/** Writes the lines of a file into a cluster, and shows the progress. */
import { stat } from "node:fs/promises";
import { Progress } from "../progress.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { lineBytesMax, linesOf } from "./text-lines.ts";
import { LineWriter, type Line, type LineWriterOptions } from "./write-lines.ts";

export interface CopyingIn extends LineWriterOptions {
  /** The file to read, or "-" for standard input. */
  readonly path: string;
  /** How many bytes of the file to read. The default is all of them. */
  readonly bytes?: number;
  readonly terminal: Terminal;
  /** Precedes the progress, if this is one of several passes over the file. */
  readonly label?: string | undefined;
  /** Transforms a line before it is written. Returning "" skips the line. */
  readonly edit?: (text: string) => string;
}

/**
 * Writes a file's lines into the cluster, and returns how many were written or already up to date.
 */
export async function copyIn(copying: CopyingIn): Promise<Pick<LineWriter, "written" | "same">> {
  const { path, terminal, refused, bytes, edit = cleaned } = copying;
  const size = bytes ?? (await sizeOf(path));
  const writer = new LineWriter(copying);
  const progress = new Progress(terminal);
  let lineCount = 0;
  for await (const { first, texts, bytesRead } of linesOf(path, bytes)) {
    const lines: Line[] = [];
    for (const [at, text] of texts.entries()) {
      const line = { number: first + at, text: text === undefined ? "" : edit(text) };
      if (text === undefined) refused(line, noText);
      else if (line.text === "{" && lineCount + lines.length === 0)
        throw spreadOut(path, line.number);
      else if (line.text !== "") lines.push(line);
    }
    await writer.write(lines);
    lineCount += lines.length;
    progress.show(lineCount, size && bytesRead / size, copying.label);
  }
  await writer.end();
  return writer;
}

const noText = {
  code: "invalid_argument",
  message: `not valid UTF-8: save the file as UTF-8, with lines of at most ${lineBytesMax / 2 ** 20} MiB`,
};

/** Strips the brackets and commas of a JSON array that has one item per line. */
function cleaned(text: string): string {
  const line = text.trim().replace(/,$/, "");
  return line === "[" || line === "]" ? "" : line;
}

function spreadOut(path: string, line: number): UsageError {
  const way = "put each record on one line, as jq -c does";
  return new UsageError(`${path}, line ${line}: this record spans several lines; ${way}`);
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
