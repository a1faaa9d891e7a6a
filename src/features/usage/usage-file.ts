/** Appends usage events to a file, which several nodes on one machine may share. */
import { open } from "node:fs/promises";
import path from "node:path";
import { LatticeError } from "../../model/error.ts";
import type { Receiver } from "./usage-delivery.ts";

const newline = 10;

/**
 * Returns a receiver that appends usage events to a file.
 * @throws LatticeError `invalid_argument` if the file cannot be written now
 */
export async function usageFile(name: string): Promise<Receiver> {
  const file = path.resolve(name);
  await append(file, "").catch((cause: unknown) => {
    const advice =
      "choose a folder that exists and that the node may write, such as its data folder";
    const message = `usage cannot be written: ${(cause as Error).message}; ${advice}`;
    throw new LatticeError("invalid_argument", message, { cause });
  });
  return (events) => append(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
}

/**
 * Appends text to a file. Reopening the file each time allows rotation, and a single write keeps
 * the lines of different nodes apart.
 */
async function append(file: string, text: string): Promise<void> {
  const handle = await open(file, "a+");
  try {
    if (text === "") return;
    const stats = await handle.stat();
    // A crash or a full disk may have left half a line.
    const last = Buffer.of(newline);
    if (stats.isFile() && stats.size > 0) await handle.read(last, 0, 1, stats.size - 1);
    const bytes = Buffer.from(last[0] === newline ? text : `\n${text}`);
    const { bytesWritten } = await handle.write(bytes);
    if (bytesWritten < bytes.length) throw new Error(`${file} was written only in part`);
    if (stats.isFile()) await handle.datasync();
  } finally {
    await handle.close();
  }
}
