/** Reads CSV as an import does, without a cluster. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { openCsv, type CsvFlags } from "../../../src/cli/state/csv/csv-file.ts";
import type { FieldTypes } from "../../../src/views/field-types.ts";
import { collect } from "../../support/collect.ts";

export const sample = (name: string): Buffer => readFileSync(path.join(import.meta.dirname, name));

/** Returns a function that gives the entry of each row of a file, or its problem. */
export function readerOf(types: Omit<FieldTypes, "migrates">, notes: string[] = []) {
  return async (content: string | Buffer, flags?: Partial<CsvFlags>): Promise<unknown[]> => {
    const folder = mkdtempSync(path.join(tmpdir(), "csv-"));
    try {
      const file = path.join(folder, "users.csv");
      writeFileSync(file, content);
      const { batches } = await openCsv(
        file,
        { ...types, migrates: false },
        { function: "user", ...flags },
        (note) => notes.push(note),
      );
      return (await collect(batches))
        .flatMap(({ lines }) => lines)
        .map(({ number, text, problem }): unknown =>
          problem === undefined ? JSON.parse(text) : `line ${number}: ${problem}`,
        );
    } finally {
      rmSync(folder, { recursive: true });
    }
  };
}

export const user = (key: string, state: object) => ({ function: "user", key, state });
