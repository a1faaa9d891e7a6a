/**
 * Tells a whole export from a partial or truncated one. Its lines cannot say so, since their readers
 * expect nothing but keys. So a file beside it, `FILE.whole`, holds the hash of its text.
 */
import { createHash } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { UsageError } from "../usage-error.ts";
import { openText } from "./text-lines.ts";

const advice = "export to a file, without --functions, and keep FILE.whole beside it";

/** Notes whether the export that has just been written has all keys of its cluster. */
export async function markExport(path: string, isWhole: boolean): Promise<void> {
  if (isWhole) await writeFile(`${path}.whole`, `${await hashOf(path)}\n`);
  else await rm(`${path}.whole`, { force: true });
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
  for await (const bytes of openText(path, {}).chunks) hash.update(bytes);
  return hash.digest("hex");
}
