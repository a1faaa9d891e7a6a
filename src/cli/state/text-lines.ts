/**
 * The lines of a file that people may have edited and saved again on any system: with a byte-order mark, in
 * UTF-16, with the line ends of Windows or of old Macs, or compressed.
 */
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { UsageError } from "../usage-error.ts";

/** Lines that follow each other. */
export interface Lines {
  /** The number of the first one; a file begins with line 1. */
  readonly first: number;
  /** Without their ends; `undefined` for a line that is not UTF-8, or too long. */
  readonly texts: readonly (string | undefined)[];
  /** How much of the file was read so far. */
  readonly bytesRead: number;
}

const chunkBytes = 256 * 1024;
/** A longer line holds no key: the largest in a backup takes less. */
export const lineBytesMax = 500 * 1024 * 1024;
/** Replaces the beginning of a line that is too long, so that the line is read as no text. */
const notUtf8 = Buffer.of(0xff);
const lineEnds = /\r\n|\n|\r/;

/**
 * @param path "-" for standard input
 * @param bytesMax what follows is left out
 * @throws UsageError if it cannot be read
 */
export async function* linesOf(path: string, bytesMax = Infinity): AsyncGenerator<Lines> {
  let bytesRead = 0;
  async function* counted(): AsyncGenerator<Buffer> {
    if (bytesMax === 0) return;
    const part = { highWaterMark: chunkBytes, end: bytesMax - 1 };
    const input = path === "-" ? process.stdin : createReadStream(path, part);
    for await (const bytes of input as AsyncIterable<Buffer>) {
      bytesRead += bytes.length;
      yield bytes;
    }
  }
  let first = 1;
  let rest: readonly Buffer[] = [];
  let restBytes = 0;
  try {
    for await (const bytes of inUtf8(counted())) {
      const end = lastLineEnd(bytes);
      if (end > 0) {
        const texts = textsIn(Buffer.concat([...rest, bytes.subarray(0, end)])).slice(0, -1);
        yield { first, texts, bytesRead };
        first += texts.length;
      }
      rest = end > 0 ? [bytes.subarray(end)] : [...rest, bytes];
      restBytes = (end > 0 ? 0 : restBytes) + bytes.length - end;
      if (restBytes > lineBytesMax) rest = [notUtf8];
    }
    const texts = textsIn(Buffer.concat(rest));
    // Nothing follows the last line's end.
    if (texts.at(-1) === "") texts.pop();
    if (texts.length > 0) yield { first, texts, bytesRead };
  } catch (error) {
    throw new UsageError(`${path} cannot be read: ${(error as Error).message}`);
  }
}

/** Behind the last one of which it is certain that it ends here: a `\n` may follow a `\r`. */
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

/** What the first bytes of a file tell about the rest. */
const beginnings: readonly (readonly [
  bytes: readonly number[],
  form: "gzip" | "utf-16le" | "utf-16be",
])[] = [
  [[0x1f, 0x8b], "gzip"],
  [[0xff, 0xfe], "utf-16le"],
  [[0xfe, 0xff], "utf-16be"],
  // Without a mark: a `{` or `[` of two bytes.
  [[0x7b, 0x00], "utf-16le"],
  [[0x5b, 0x00], "utf-16le"],
  [[0x00, 0x7b], "utf-16be"],
  [[0x00, 0x5b], "utf-16be"],
];

async function* inUtf8(source: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const begin = await source.next();
  if (begin.done === true) return;
  const start = begin.value;
  async function* whole(): AsyncGenerator<Buffer> {
    yield start;
    yield* source;
  }
  const form = beginnings.find(([bytes]) => bytes.every((byte, at) => start[at] === byte))?.[1];
  if (form === undefined) yield* whole();
  else if (form === "gzip") yield* inUtf8(unzipped(whole()));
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
