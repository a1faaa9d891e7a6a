/**
 * Tells a whole export from a partial or truncated one. Its lines cannot say so, since their readers
 * expect nothing but keys. So a file beside it, `FILE.whole`, holds the hash of its text.
 */
import { createHash } from "node:crypto";
import { readFile, rm, stat, utimes, writeFile } from "node:fs/promises";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { openText } from "./text-lines.ts";

const advice = "export to a file, without --functions, and keep FILE.whole beside it";

/** The coarsest step in which a file system counts times, which is that of FAT. */
const timeStepMs = 2_000;

/**
 * Notes whether the export that has just been written has all keys of its cluster. The note is dated
 * before the export, because scripts take the newest file of a folder for the latest export.
 */
export async function markExport(
  path: string,
  isWhole: boolean,
  terminal: Terminal,
): Promise<void> {
  const markPath = `${path}.whole`;
  if (!isWhole) return rm(markPath, { force: true });
  await writeFile(markPath, `${await hashOf(path)}\n`);
  const earlier = new Date((await stat(path)).mtimeMs - timeStepMs);
  // Some mounts refuse to set times, which must not fail an export that is complete.
  await utimes(markPath, earlier, earlier).catch((error: unknown) => {
    const warning = `${markPath} is newer than the export, because its time cannot be set: ${(error as Error).message}`;
    terminal.caveat({ warning }, warning);
  });
}

/** @throws UsageError unless the file is a whole export, which may have been compressed since */
export async function checkWhole(path: string): Promise<void> {
  const markPath = `${path.replace(/\.gz$/, "")}.whole`;
  const read = (file: string) => readFile(file, "utf8");
  const mark = await read(`${path}.whole`)
    .catch(() => read(markPath))
    .catch(() => undefined);
  if (path === "-" || mark === undefined)
    throw new UsageError(`--prune needs a whole export: ${advice}`);
  if (mark.trim() !== (await hashOf(path)))
    throw new UsageError(`--prune needs a whole export, but ${path} was truncated or changed`);
}

async function hashOf(path: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const text of openText(path, {}).chunks) hash.update(text);
  return hash.digest("hex");
}
