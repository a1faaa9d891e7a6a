/** A real process whose heap is too small for what it is given. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { isThorough } from "../support/is-thorough.ts";
import { runProgram } from "../support/run-program.ts";

interface Filled {
  readonly written: number;
  readonly refused?: object;
  readonly full: boolean;
  readonly served: number;
  readonly evicted: number;
  readonly isThere: boolean;
}

async function fill(name: "note" | "page", semiSpaceMiB = 16): Promise<Filled> {
  const [script = ""] = await bundle(["test/processes/fill-memory.ts"]);
  const args = ["--max-old-space-size=96", script, name];
  const env = { NODE_OPTIONS: `--max-semi-space-size=${semiSpaceMiB}` };
  const { code, output } = await runProgram(process.execPath, args, { cwd: repositoryRoot, env });
  assert.equal(code, 0, output);
  return JSON.parse(output) as Filled;
}

test("new keys are refused before memory runs out, and those that are there are served on", async () => {
  const { refused, full, served, isThere, written } = await fill("note");
  assert.deepEqual(refused, { code: "overloaded", retryable: true });
  assert.deepEqual([full, isThere], [true, true]);
  assert.ok(served > 0 && written > 1_000, String(written));
});

test("the same holds with young spaces of 64 MiB", async () => {
  const { refused, isThere } = await fill("note", 64);
  assert.deepEqual([refused, isThere], [{ code: "overloaded", retryable: true }, true]);
});

if (isThorough)
  test("of a cache old keys make room for new ones, which are not refused", async () => {
    const { refused, evicted, isThere, written } = await fill("page");
    assert.deepEqual([refused, isThere], [undefined, true]);
    assert.ok(evicted > written / 2, `${evicted} of ${written}`);
  });
