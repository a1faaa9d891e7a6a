// That the simulator catches one, by `npm run mutants`, is what `npm run verify` shows.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { readMutant } from "../../scripts/mutation/apply-mutant.ts";
import { MutantCompiler } from "../../scripts/mutation/mutant-compiler.ts";

const root = path.join(import.meta.dirname, "../..");
const folder = path.join(root, "scripts/mutants");
const files = readdirSync(folder).map((file) => path.join(folder, file));

const compiler = new MutantCompiler();

test("every mutant applies to the source as it is, and compiles", () => {
  assert.ok(files.length >= 12);
  const complaints = files
    .map(readMutant)
    .map((mutant) => [mutant.name, compiler.complaint(mutant)])
    .filter(([, complaint]) => complaint !== "");
  assert.deepEqual(complaints, []);
});

test("a mutant that names what is not there does not compile", () => {
  const before = "export const plainMetadata";
  const hunks = [{ file: "src/model/call-metadata.ts", before, after: `gone();\n${before}` }];
  assert.match(compiler.complaint({ name: "stale", text: "", hunks }), /Cannot find name 'gone'/);
});
