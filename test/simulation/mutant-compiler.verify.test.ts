import assert from "node:assert/strict";
import { test } from "node:test";
import { MutantCompiler } from "./mutation/mutant-compiler.ts";

const compiler = new MutantCompiler();

test("a mutant that names what is not there does not compile", () => {
  const before = "export const plainMetadata";
  const hunks = [{ file: "src/model/call-metadata.ts", before, after: `gone();\n${before}` }];
  assert.match(compiler.complaint({ name: "stale", text: "", hunks }), /Cannot find name 'gone'/);
});
