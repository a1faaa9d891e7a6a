/** Type-checks each `@example` in the doc comments of `src` as a module of its own. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import ts from "typescript";
import { repositoryRoot, sourceFiles } from "../../scripts/checks/source-files.ts";

test("the examples in doc comments compile", (t) => {
  const sources = sourceFiles(repositoryRoot, [".ts"]).filter((file) => file.startsWith("src/"));
  const examples = new Map(sources.flatMap(examplesIn));
  t.diagnostic(`${examples.size} examples`);
  assert.ok(examples.size >= 25);

  const options = { ...projectOptions(), noUnusedLocals: false, noUnusedParameters: false };
  const host = ts.createCompilerHost(options);
  host.readFile = (file) => examples.get(path.resolve(file)) ?? ts.sys.readFile(file);
  const files = [...examples.keys()];
  const program = ts.createProgram(files, options, host);
  const errors = files.flatMap((file) =>
    ts.getPreEmitDiagnostics(program, program.getSourceFile(file)),
  );
  assert.equal(ts.formatDiagnostics(errors, host), "");
});

/** Returns the code of a file's examples, each under the name of a virtual file beside it. */
function examplesIn(source: string): [file: string, code: string][] {
  const file = path.join(repositoryRoot, source);
  const [, ...examples] = readFileSync(file, "utf8").split(/\* @example\b/);
  return examples.map((text, index) => {
    const code = /^\s*```ts\s(.*?)```/s.exec(text.replaceAll(/^ *\* ?/gm, ""))?.[1];
    assert.ok(code !== undefined, `${source}: an @example must begin with a ts fence`);
    return [`${file}.example-${index + 1}.ts`, code];
  });
}

function projectOptions(): ts.CompilerOptions {
  const config: unknown = JSON.parse(
    readFileSync(path.join(repositoryRoot, "tsconfig.json"), "utf8"),
  );
  return ts.parseJsonConfigFileContent(config, ts.sys, repositoryRoot).options;
}
