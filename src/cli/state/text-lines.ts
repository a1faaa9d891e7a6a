/**
 * Reads the lines of a text file saved on any system. Handles byte-order marks, UTF-16, Windows and
 * classic Mac line endings, and compression.
 */
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { encodingOf } from "../text-file.ts";
import { UsageError } from "../usage-error.ts";

/** A batch of consecutive lines of a file. */
export interface Lines {
  /** The number of the batch's first line, counting from 1. */
  readonly first: number;
  /**
   * The lines without their line breaks. A line that is not UTF-8, or is too long, is `undefined`.
   */
  readonly texts: readonly (string | undefined)[];
  /** How much of the file was read so far. */
  readonly bytesRead: number;
}

/** An open file. */
interface TextFile {
  /** The file as UTF-8. Iterating throws a `UsageError` if it cannot be read. */
  readonly chunks: AsyncGenerator<Buffer>;
  readonly bytesRead: number;
}

/** A file whose beginning has been read. Its `chunks` are `head` and then `rest`. */
export interface HeadedText extends TextFile {
  readonly head: Buffer;
  readonly rest: AsyncGenerator<Buffer>;
}

const headBytesMin = 64 * 1024;
const chunkBytes = 256 * 1024;
/** The longest line that is read. Even the largest key in a backup takes less. */
export const lineBytesMax = 500 * 1024 * 1024;
/**
 * An invalid byte that replaces the start of an overlong line, so that the line fails to decode.
 */
const notUtf8 = Buffer.of(0xff);
const utf8Mark = Buffer.from("\uFEFF");
const lineEnds = /\r\n|\n|\r/;

/**
 * Reads a file in batches of lines.
 * @param path the file, or "-" for standard input
 * @param bytesMax how much of the file to read
 * @throws UsageError if the file cannot be read
 */
export function linesOf(path: string, bytesMax = Infinity): AsyncGenerator<Lines> {
  return linesIn(openText(path, { bytesMax }));
}

/** Reads an open file in batches of lines. */
export async function* linesIn(file: TextFile): AsyncGenerator<Lines> {
  let first = 1;
  let rest: readonly Buffer[] = [];
  let restBytes = 0;
  for await (const bytes of file.chunks) {
    const end = lastLineEnd(bytes);
    if (end > 0) {
      const texts = textsIn(Buffer.concat([...rest, bytes.subarray(0, end)])).slice(0, -1);
      yield { first, texts, bytesRead: file.bytesRead };
      first += texts.length;
    }
    rest = end > 0 ? [bytes.subarray(end)] : [...rest, bytes];
    restBytes = (end > 0 ? 0 : restBytes) + bytes.length - end;
    if (restBytes > lineBytesMax) rest = [notUtf8];
  }
  const texts = textsIn(Buffer.concat(rest));
  // Nothing follows the last line's end.
  if (texts.at(-1) === "") texts.pop();
  if (texts.length > 0) yield { first, texts, bytesRead: file.bytesRead };
}

interface TextOptions {
  readonly bytesMax?: number;
  /** The encoding of a file that does not show its own. @default UTF-8 */
  readonly encoding?: string | undefined;
}

/** @param path the file, or "-" for standard input */
export function openText(path: string, { bytesMax = Infinity, encoding }: TextOptions): TextFile {
  async function* counted(): AsyncGenerator<Buffer> {
    if (bytesMax === 0) return;
    const part = { highWaterMark: chunkBytes, end: bytesMax - 1 };
    const input = path === "-" ? process.stdin : createReadStream(path, part);
    for await (const bytes of input as AsyncIterable<Buffer>) {
      file.bytesRead += bytes.length;
      yield bytes;
    }
  }
  async function* chunks(): AsyncGenerator<Buffer> {
    try {
      yield* inUtf8(counted(), encoding);
    } catch (error) {
      throw new UsageError(`${path} cannot be read: ${(error as Error).message}`);
    }
  }
  const file = { chunks: chunks(), bytesRead: 0 };
  return file;
}

/** Reads enough of a file to tell its format. Standard input could not be opened a second time. */
export async function readHead(file: TextFile): Promise<HeadedText> {
  const rest = file.chunks;
  let head = Buffer.alloc(0);
  while (head.length < headBytesMin) {
    const next = await rest.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* chunks(): AsyncGenerator<Buffer> {
    yield head;
    yield* rest;
  }
  return {
    head,
    rest,
    chunks: chunks(),
    get bytesRead() {
      return file.bytesRead;
    },
  };
}

/**
 * The offset after the last line break, or 0. A final carriage return does not count, since a line
 * feed may follow.
 */
function lastLineEnd(bytes: Buffer): number {
  return bytes.lastIndexOf("\n") + 1 || bytes.lastIndexOf("\r", -2) + 1;
}

const decoder = new TextDecoder("utf-8", { fatal: true });

function textsIn(bytes: Buffer): (string | undefined)[] {
  const whole = textOf(bytes);
  if (whole !== undefined) return whole.split(lineEnds);
  const lines = bytes.toString("latin1").split(lineEnds);
  return lines.map((line) => textOf(Buffer.from(line, "latin1")));
}

function textOf(bytes: Buffer): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

async function* inUtf8(source: AsyncGenerator<Buffer>, encoding?: string): AsyncGenerator<Buffer> {
  const begin = await source.next();
  if (begin.done === true) return;
  const start = begin.value;
  async function* whole(): AsyncGenerator<Buffer> {
    yield start;
    yield* source;
  }
  const shown = encodingOf(start);
  const form =
    shown === "utf-8" && !start.subarray(0, 3).equals(utf8Mark) ? (encoding ?? shown) : shown;
  if (start[0] === 0x1f && start[1] === 0x8b) yield* inUtf8(unzipped(whole()), encoding);
  else if (form === "utf-8") yield* whole();
  else yield* transcoded(whole(), form);
}

async function* unzipped(source: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const packed = Readable.from(source);
  const unpacked = createGunzip({ chunkSize: chunkBytes });
  packed.once("error", (error) => unpacked.destroy(error));
  for await (const bytes of packed.pipe(unpacked) as AsyncIterable<Buffer>) yield bytes;
}

async function* transcoded(source: AsyncGenerator<Buffer>, form: string): AsyncGenerator<Buffer> {
  const text = new TextDecoder(form);
  for await (const bytes of source) yield Buffer.from(text.decode(bytes, { stream: true }));
  yield Buffer.from(text.decode());
}
