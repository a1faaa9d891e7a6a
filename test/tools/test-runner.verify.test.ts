/**
 * `npm test` itself: in a small copy of the repository whose tests fail, hide or are missing, the
 * run must fail and say why. Node's runner alone reports success for most of these.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { notesVariable } from "../../scripts/testing/run-test-files.ts";

const copy = mkdtempSync(path.join(tmpdir(), "latticework-runner-"));
after(() => rmSync(copy, { recursive: true, force: true }));
for (const item of ["package.json", "tsconfig.json", "scripts"]) {
  cpSync(path.join(repositoryRoot, item), path.join(copy, item), { recursive: true });
}
symlinkSync(path.join(repositoryRoot, "node_modules"), path.join(copy, "node_modules"));
for (const name of ["cli", "ring"]) mkdirSync(path.join(copy, "test", name), { recursive: true });

const good = 'test("one and one", () => assert.equal(1 + 1, 2));';
const failing = 'test("one and one", () => assert.equal(1 + 1, 3));';
const crashing = 'throw new Error("broken at import");';
/** Those in `ring/` share a process. */
const tests: Readonly<Record<string, string>> = {
  good,
  failing,
  crashing,
  empty: "",
  busy: `test("works", () => {
    for (const from = process.cpuUsage(); process.cpuUsage(from).user < 1e6; ) JSON.stringify(process.versions);
  });`,
  "stray-error":
    'test("throws", () => new Promise(() => setInterval(assert.fail, 1, "thrown late")));',
  "stray-rejection": 'test("rejects", () => void Promise.reject(new Error("never awaited")));',
  untracked: `import { executionAsyncResource } from "node:async_hooks";
    test("awaits", async () => { await 0; assert.ok(!(executionAsyncResource() instanceof Promise)); });`,
  sleepy: 'test("waits", () => new Promise((resolve) => setTimeout(resolve, 3_000)));',
  drawing: `import * as fc from "fast-check";
    test("draws", async () => console.log("drawn", (await fc.sample(fc.integer(), 5)).join()));`,
  skipping: 'test("paints", { skip: "needs chromium: none here" }, () => assert.fail());',
  "cli/fine.system": good,
  "ring/failing": failing,
  "ring/crashing": crashing,
  "ring/empty": "",
  // Its hook must hold for no other file of the process.
  "ring/hooked": `beforeEach(({ name }) => assert.equal(name, "own")); test("own", () => {});`,
  "ring/hooked-not": good,
  "ring/dying": 'test("dies", () => process.exit(0));',
  "ring/dying-before": good,
  "ring/hanging": 'test("waits", () => new Promise((resolve) => setTimeout(resolve, 1e9)));',
  "ring/hanging-before": good,
  "ring/hanging-not": good,
  steady: `import fs from "node:fs";
    const folder = process.env.${notesVariable};
    const notes = () => fs.readdirSync(folder).map((name) => folder + "/" + name).filter(
      (file) => fs.statSync(file).isFile() && fs.readFileSync(file, "utf8") === "test/steady.test.ts");
    test("ages its note", () => fs.utimesSync(notes()[0], 0, 0));
    test("finds it renewed", () => assert.notEqual(fs.statSync(notes()[0]).mtimeMs, 0));`,
};
for (const [name, text] of Object.entries(tests)) {
  const imports =
    'import assert from "node:assert/strict";\nimport { beforeEach, test } from "node:test";\n';
  writeFileSync(path.join(copy, `test/${name}.test.ts`), `${imports}void assert;\n${text}\n`);
}

const [runner = ""] = await bundle(["scripts/test.ts"], copy);

function runTests(words: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [runner, ...words], {
    cwd: copy,
    encoding: "utf8",
    env: { ...process.env, CI_REQUIRE: "", ...env },
  });
  return { status, output: stdout + stderr };
}

test("passes when the tests pass, and shows node's closing lines and the slowest files", () => {
  const { status, output } = runTests(["test/good", "hooked"]);
  assert.equal(status, 0, output);
  assert.match(output, /running 3 test files in 2 processes/);
  assert.match(output, /pass 3\n/);
  assert.match(output, /processor time: \d+\.\d s.*\n(?:.+\n)* +\d+\.\d s {2}test\/good\.test\.ts/);
  assert.match(output, /3 tests in 3 files, 0 skipped/);
});

test("ranks files by their processor time, not by how long they wait", () => {
  const { output } = runTests(["busy", "sleepy"]);
  assert.match(output, / [1-9]\.\d s {2}test\/busy.+ 0\.\d s {2}test\/sleepy/s);
});

test("fails when a test fails, a file crashes or a file holds no test", () => {
  const { status, output } = runTests(["failing", "crashing", "empty"]);
  assert.equal(status, 1, output);
  assert.match(output, /running 6 test files in 4 processes/);
  for (const folder of ["test", "test/ring"]) {
    assert.match(output, new RegExp(`test at ${folder}/failing\\.test\\.ts:`));
    assert.match(output, new RegExp(`✖ ${folder}/crashing\\.test\\.ts`));
    assert.match(output, new RegExp(`${folder}/empty\\.test\\.ts ran no test`));
  }
});

test("runs the other tests although a unit test has failed", () => {
  const { status, output } = runTests(["ring/failing", "cli/fine"]);
  assert.equal(status, 1, output);
  assert.match(output, /2 tests in 2 files/);
});

test("quick tests do not pay for the tracking of promises", () => {
  const { status, output } = runTests(["untracked"]);
  assert.equal(status, 0, output);
});

test("fails on an error that nothing catches, and shows it", () => {
  const { status, output } = runTests(["stray"]);
  assert.equal(status, 1, output);
  assert.match(output, /thrown late.+no end came of test\/stray-error/s);
  assert.match(output, /never awaited.+no end came of test\/stray-rejection/s);
});

test("fails when a test ends its process, and names its file", () => {
  const { status, output } = runTests(["dying"]);
  assert.equal(status, 1, output);
  assert.match(output, /no end came of test\/ring\/dying\.test\.ts\n/);
});

test("ends a run in which a process makes no progress, and names the file", () => {
  const { status, output } = runTests(["hanging"], { TEST_BUDGET_S: "8" });
  assert.equal(status, 1, output);
  assert.match(output, /no test has ended for very long.*: test\/ring\/hanging\.test\.ts\n/);
  assert.doesNotMatch(output, /no end came of/);
});

test("takes the end of each test for progress, however long its file runs", () => {
  const { status, output } = runTests(["steady"]);
  assert.equal(status, 0, output);
});

test("fails when a filter matches nothing", () => {
  const { status, output } = runTests(["no-such-room"]);
  assert.equal(status, 1);
  assert.match(output, /no test file's path contains "no-such-room"/);
});

test("lists a skip with its reason, and fails on it when CI_REQUIRE forbids it", () => {
  const lenient = runTests(["skipping"]);
  assert.equal(lenient.status, 0, lenient.output);
  assert.match(lenient.output, /skipped: test\/skipping\.test\.ts: paints \(needs chromium: none/);
  const severe = runTests(["skipping"], { CI_REQUIRE: "chromium" });
  assert.equal(severe.status, 1);
  assert.match(severe.output, /which CI_REQUIRE forbids/);
});

test("fails on a need that it does not know, and on a run over the budget that is set", () => {
  assert.match(runTests(["good"], { CI_REQUIRE: "chrmium" }).output, /it knows .*\bchromium\b/);
  // No machine starts a process in that; one of today's runs a test file in a third of a second.
  const late = runTests(["good"], { TEST_BUDGET_S: "0.01" });
  assert.equal(late.status, 1, late.output);
  assert.match(late.output, /TEST_BUDGET_S allows/);
});

test("property tests draw the same cases in every run, unless TEST_SEED asks for others", () => {
  const drawn = (TEST_SEED: string): string =>
    /drawn \S+/.exec(runTests(["drawing"], { TEST_SEED }).output)?.[0] ?? assert.fail("no cases");
  const first = drawn("1");
  assert.equal(drawn("1"), first);
  assert.notEqual(drawn("2"), first);
  assert.match(runTests(["drawing"], { TEST_SEED: "two" }).output, /must be a whole number/);
});
