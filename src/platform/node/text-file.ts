/** Reads small text files that people have saved, such as secrets and certificates. */
import { readFileSync } from "node:fs";
import { textOf, type Decoding } from "../text.ts";

/**
 * Reads a text file, whose line endings become LF.
 * @throws the errors of `readFileSync`, or an error that says how to save the file
 */
export function readTextFile(file: string, decoding?: Decoding): string {
  const bytes = readFileSync(file);
  let cause: unknown;
  try {
    const text = textOf(bytes, decoding);
    // UTF-16 without a byte-order mark passes for UTF-8 that is full of zeros.
    if (!text.includes("\0")) return text.replaceAll(/\r\n?/g, "\n");
  } catch (error) {
    cause = error;
  }
  throw new Error("the file has bytes that are not UTF-8 text; save it as UTF-8", { cause });
}
