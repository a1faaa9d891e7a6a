// `npm run mutants` shows that each one also compiles, and that the simulator catches it.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { mutatedFiles, readMutant } from "./mutation/apply-mutant.ts";

const folder = path.join(import.meta.dirname, "mutants");

test("every mutant applies to the source as it is", () => {
  const files = readdirSync(folder);
  assert.ok(files.length >= 12);
  for (const file of files) assert.ok(mutatedFiles(readMutant(path.join(folder, file))).size > 0);
});
