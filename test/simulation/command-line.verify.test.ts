/** The command lines of the simulator and of the mutants. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { runProgram, type ProgramEnd } from "../support/run-program.ts";

const programs = { simulate: "test/simulation/run.ts", mutants: "test/simulation/mutation/run.ts" };

async function run(
  program: keyof typeof programs,
  ...words: readonly string[]
): Promise<ProgramEnd> {
  const [script = ""] = await bundle([programs[program]]);
  return runProgram(process.execPath, [script, ...words], { cwd: repositoryRoot });
}

for (const script of ["simulate", "mutants"] as const) {
  test(`${script} --help tells options, defaults, examples and exit codes`, async () => {
    const { code, output } = await run(script, "--help");
    assert.equal(code, 0);
    assert.match(output, /--seeds N .*\n/);
    assert.match(output, /\(default \d+\)/);
    assert.match(output, /Examples:\n {2}npm run /);
    assert.match(output, /Exit codes: 0 /);
  });

  test(`${script} refuses an option that does not exist, and a number that is none`, async () => {
    const unknown = await run(script, "--sedes", "5");
    assert.equal(unknown.code, 2);
    assert.match(unknown.output, /✖ .*--sedes/);
    const none = await run(script, "--seeds", "many");
    assert.equal(none.code, 2);
    assert.match(none.output, /✖ --seeds takes a whole number from 1, not many/);
  });
}

test("simulate refuses a build that it would not test", async () => {
  const unbuilt = await run("simulate", "--programs", "--build", "docs");
  assert.equal(unbuilt.code, 2);
  assert.match(unbuilt.output, /✖ --build takes a checkout in which npm run build has run/);
  const unused = await run("simulate", "--build", ".");
  assert.equal(unused.code, 2);
  assert.match(unused.output, /✖ --build needs --programs/);
});

test("mutants refuses a name that does not exist, and lists those that do", async () => {
  const unknown = await run("mutants", "unoin-of-copies");
  assert.equal(unknown.code, 2);
  assert.match(unknown.output, /no mutant is called unoin-of-copies; there are .*union-of-copies/);
  const list = await run("mutants", "--list");
  assert.equal(list.code, 0);
  assert.match(list.output, /^union-of-copies: A new primary keeps/m);
});
