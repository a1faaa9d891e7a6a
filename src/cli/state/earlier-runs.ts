/**
 * Remembers what the runs of an interrupted export have left out, in the file `FILE.part.json`. The
 * lines in `FILE.part` cannot say so, and an export is whole only if all its runs were.
 */
import { open, readFile, rename, rm } from "node:fs/promises";
import type { Omitted } from "./omissions.ts";
import type { LeftOut } from "./unfinished-keys.ts";

export interface Runs extends LeftOut, Omitted {
  /** Whether every run so far is known to have asked for all functions. */
  readonly hasAllFunctions: boolean;
}

export class EarlierRuns {
  readonly #path: string;
  #saved = "";

  constructor(exportPath: string) {
    this.#path = `${exportPath}.part.json`;
  }

  /** Versions before 0.8.0 kept no such file, so their runs may have left out anything. */
  async read(): Promise<Runs> {
    try {
      const runs = JSON.parse(await readFile(this.#path, "utf8")) as Partial<Runs>;
      return { ...runs, hasAllFunctions: runs.hasAllFunctions === true };
    } catch {
      return { hasAllFunctions: false };
    }
  }

  /** Call this before lines are appended, so that no crash leaves lines that it does not cover. */
  async save(runs: Runs): Promise<void> {
    const text = JSON.stringify(runs);
    if (text === this.#saved) return;
    const file = await open(`${this.#path}.new`, "w");
    try {
      await file.writeFile(text);
      // Only what decides whether the export is whole is worth waiting for the disk.
      if (!runs.hasAllFunctions || runs.unfinished !== undefined) await file.sync();
    } finally {
      await file.close();
    }
    await rename(`${this.#path}.new`, this.#path);
    this.#saved = text;
  }

  async remove(): Promise<void> {
    await rm(this.#path, { force: true });
  }
}
