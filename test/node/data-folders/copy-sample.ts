import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { gunzipSync } from "node:zlib";

/** Copies a sample of stored data into a folder, and unpacks its compressed files. */
export async function copySample(sample: string, folder: string): Promise<void> {
  await cp(sample, folder, { recursive: true });
  for (const name of await readdir(folder, { recursive: true })) {
    if (!name.endsWith(".gz")) continue;
    const file = path.join(folder, name);
    await writeFile(file.slice(0, -".gz".length), gunzipSync(await readFile(file)));
    await rm(file);
  }
}
