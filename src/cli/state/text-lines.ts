/** Streams a text file of any size, which may be compressed, and may have any line endings. */
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
// Importing this module also teaches the shared decoder the Chinese, Japanese and Korean encodings.
import { normalizeEncoding } from "@exodus/bytes/encoding.js";
import { decoderFor, type Decoding } from "../../platform/text.ts";
import { UsageError } from "../usage-error.ts";

/** A batch of consecutive lines of a file. */
export interface Lines {
  /** The number of the batch's first line, counting from 1. */
  readonly first: number;
  /** The lines without their line breaks. */
  readonly texts: readonly string[];
  /** How much of the file was read so far. */
  readonly bytesRead: number;
}

/** An open file. */
interface TextFile {
  /** Iterating throws a `UsageError` if the file cannot be read or decoded. */
  readonly chunks: AsyncGenerator<string>;
  readonly bytesRead: number;
}

/** A file whose beginning has been read. Its `chunks` are `head` and then `rest`. */
export interface HeadedText extends TextFile {
  readonly head: string;
  readonly rest: AsyncGenerator<string>;
}

export interface TextOptions extends Pick<Decoding, "isLenient"> {
  /** How much of the file to read. The default is all of it. */
  readonly bytesMax?: number | undefined;
  /** The flags of a command that has `--encoding`. Errors then suggest that flag. */
  readonly flags?: { readonly encoding?: string } | undefined;
}

const headLengthMin = 64 * 1024;
const chunkBytes = 256 * 1024;
/** The longest line that is read. Even the largest key in a backup takes less. */
const lineLengthMax = 500 * 1024 * 1024;
/** Enough to recognize gzip, a byte-order mark or the output of `pg_dump`. */
const startBytes = 64;
const [lineFeed, carriageReturn] = [0x0a, 0x0d];
export const lineEnds = /\r\n|\n|\r/g;

/**
 * Reads a file in batches of lines.
 * @param path the file, or "-" for standard input
 * @throws UsageError if the file cannot be read or decoded
 */
export function linesOf(path: string, options: TextOptions = {}): AsyncGenerator<Lines> {
  return linesIn(openText(path, options));
}

/** Reads an open file in batches of lines. */
export async function* linesIn(file: TextFile): AsyncGenerator<Lines> {
  let first = 1;
  let rest = "";
  for await (const text of file.chunks) {
    const end = lastLineEnd(text);
    if (end > 0) {
      const texts = (rest + text.slice(0, end)).split(lineEnds).slice(0, -1);
      yield { first, texts, bytesRead: file.bytesRead };
      first += texts.length;
      rest = "";
    }
    rest += text.slice(end);
    if (rest.length > lineLengthMax)
      throw new UsageError(`line ${first} is longer than ${lineLengthMax / 2 ** 20} MiB`);
  }
  const texts = rest.split(lineEnds);
  // Nothing follows the last line's end.
  if (texts.at(-1) === "") texts.pop();
  if (texts.length > 0) yield { first, texts, bytesRead: file.bytesRead };
}

/**
 * @param path the file, or "-" for standard input
 * @throws UsageError for an unknown encoding
 */
export function openText(path: string, options: TextOptions): TextFile {
  const { bytesMax = Infinity, flags } = options;
  if (flags?.encoding !== undefined && normalizeEncoding(flags.encoding) === null)
    throw new UsageError(`--encoding ${flags.encoding} is unknown: name one such as windows-1252`);
  async function* counted(): AsyncGenerator<Buffer> {
    if (bytesMax === 0) return;
    const part = { highWaterMark: chunkBytes, end: bytesMax - 1 };
    const input = path === "-" ? process.stdin : createReadStream(path, part);
    for await (const bytes of input as AsyncIterable<Buffer>) {
      file.bytesRead += bytes.length;
      yield bytes;
    }
  }
  async function* chunks(): AsyncGenerator<string> {
    try {
      yield* textIn(counted(), options);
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
  let head = "";
  while (head.length < headLengthMin) {
    const next = await rest.next();
    if (next.done === true) break;
    head += next.value;
  }
  return {
    head,
    rest,
    chunks: prepended(head, rest),
    get bytesRead() {
      return file.bytesRead;
    },
  };
}

/**
 * The offset after the last line break, or 0. A final carriage return does not count, since a line
 * feed may follow.
 */
function lastLineEnd(text: string): number {
  return text.lastIndexOf("\n") + 1 || text.slice(0, -1).lastIndexOf("\r") + 1;
}

/** Unpacks and decodes a file's bytes. */
async function* textIn(
  source: AsyncGenerator<Buffer>,
  options: TextOptions,
): AsyncGenerator<string> {
  const { flags, isLenient = false } = options;
  let start = Buffer.alloc(0);
  while (start.length < startBytes) {
    const next = await source.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  // One format of `pg_dump` is binary, so decoding would fail with the wrong advice.
  if (/^(?:PGDMP|--\r?\n-- PostgreSQL database dump)/.test(start.toString("latin1", 0, startBytes)))
    throw new Error(
      `this is the output of pg_dump: dump each table with psql -c "COPY TABLE TO STDOUT (FORMAT csv, HEADER)" instead`,
    );
  const whole = prepended(start, source);
  if (start[0] === 0x1f && start[1] === 0x8b) yield* textIn(unzipped(whole), options);
  else yield* decoded(whole, decoderFor(start, { encoding: flags?.encoding, isLenient }), flags);
}

/** Decodes one line at a time, because a decoder does not say where it has failed. */
async function* decoded(
  source: AsyncGenerator<Buffer>,
  decoder: ReturnType<typeof decoderFor>,
  flags: TextOptions["flags"],
): AsyncGenerator<string> {
  const way = flags ? ", or name its encoding with --encoding, such as windows-1252" : "";
  let line = 1;
  let endsInReturn = false;
  const decode = (bytes?: Buffer): string => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream: bytes !== undefined });
    } catch (cause) {
      const problem = `line ${line} has bytes that are not ${decoder.encoding.toUpperCase()}`;
      throw new Error(
        `${problem}; mend that line if only it is damaged, or else save the file as UTF-8${way}`,
        { cause },
      );
    }
    if (flags !== undefined && flags.encoding === undefined && text.includes("\0"))
      throw new Error(
        `line ${line} has a zero byte, as UTF-16 without a byte-order mark does; add --encoding utf-16le or utf-16be, or --encoding utf-8 to keep the byte`,
      );
    line += (text.match(lineEnds)?.length ?? 0) - Number(endsInReturn && text.startsWith("\n"));
    if (text !== "") endsInReturn = text.endsWith("\r");
    return text;
  };
  for await (const bytes of source) yield linewise(bytes, decoder.encoding).map(decode).join("");
  yield decode();
}

/** Cuts bytes after each character that may end a line. */
function linewise(bytes: Buffer, encoding: string): Buffer[] {
  const endBytes = encoding === "utf-16le" ? 2 : 1;
  const pieces: Buffer[] = [];
  let from = 0;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] !== lineFeed && bytes[at] !== carriageReturn) continue;
    pieces.push(bytes.subarray(from, at + endBytes));
    from = at + endBytes;
  }
  return [...pieces, bytes.subarray(from)];
}

async function* unzipped(source: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const packed = Readable.from(source);
  const unpacked = createGunzip({ chunkSize: chunkBytes });
  packed.once("error", (error) => unpacked.destroy(error));
  for await (const bytes of packed.pipe(unpacked) as AsyncIterable<Buffer>) yield bytes;
}

async function* prepended<T>(first: T, rest: AsyncGenerator<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
