/**
 * Reads small text files in the encodings that editors and shells use: PowerShell's `>` writes
 * UTF-16, for example.
 */
import { readFileSync } from "node:fs";

/**
 * Reads a text file, removing any byte-order mark and normalizing line endings to LF.
 * @throws the errors of `readFileSync`
 */
export function readTextFile(file: string): string {
  const bytes = readFileSync(file);
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replaceAll(/\r\n?/g, "\n");
}

/**
 * Detects an encoding from the byte-order mark, or from the zero byte of an ASCII character in
 * UTF-16.
 */
export function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || first === 0) return "utf-16be";
  return "utf-8";
}
