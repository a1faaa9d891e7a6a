/** Reads the rows of a file as an import does, without a cluster. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { RowFlags } from "../../../src/cli/state/tabular/row-flags.ts";
import { openRows } from "../../../src/cli/state/tabular/rows-file.ts";
import type { FieldTypes } from "../../../src/views/field-types.ts";
import { collect } from "../../support/collect.ts";

export const sample = (name: string): Buffer => readFileSync(path.join(import.meta.dirname, name));

/**
 * Returns a function that gives the entry of each row of a file, or its problems.
 * @param notes receives the warnings
 */
export function readerOf(types: Omit<FieldTypes, "migrates">, notes: string[] = []) {
  return async (content: string | Buffer, flags?: Partial<RowFlags>): Promise<unknown[]> => {
    const folder = mkdtempSync(path.join(tmpdir(), "csv-"));
    try {
      const file = path.join(folder, "users.csv");
      writeFileSync(file, content);
      const { batches } = await openRows(
        file,
        { ...types, migrates: false },
        { function: "user", ...flags },
      );
      const lines = (await collect(batches)).flatMap((batch) => batch.lines);
      notes.push(...lines.flatMap(({ warnings = [] }) => warnings.map(({ message }) => message)));
      return lines.map(({ number, text, problems }): unknown =>
        problems === undefined
          ? JSON.parse(text)
          : `line ${number}: ${problems.map(({ message }) => message).join("\n")}`,
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
  };
}

export const user = (key: string, state: object) => ({ function: "user", key, state });
