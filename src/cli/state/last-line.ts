/** Reads the last line of a large file without reading the rest. */
import type { FileHandle } from "node:fs/promises";

const windowBytes = 64 * 1024;

export interface LastLine {
  /** The line without its newline, or "" if the file has no complete line. */
  readonly text: string;
  /** The byte offset at which the line begins. `end` is the offset after its newline. */
  readonly begin: number;
  readonly end: number;
}

/** Reads the last complete line of a file, ignoring any text after the final newline. */
export async function lastLineIn(file: FileHandle): Promise<LastLine> {
  const { size } = await file.stat();
  for (let length = Math.min(size, windowBytes); ; length = Math.min(size, length * 4)) {
    const from = size - length;
    const window = Buffer.alloc(length);
    await file.read(window, 0, length, from);
    const end = window.lastIndexOf("\n");
    const begin = end < 1 ? 0 : window.lastIndexOf("\n", end - 1) + 1;
    // The line may begin before this window, so read a larger one.
    if (begin === 0 && from > 0) continue;
    const text = window.toString("utf8", begin, Math.max(begin, end));
    return { text, begin: from + begin, end: from + end + 1 };
  }
}
