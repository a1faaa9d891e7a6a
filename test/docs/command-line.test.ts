/** `docs/command-line.md` lists the exit codes. The commands are listed by `latticework help`. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { exitCodes } from "../../src/cli/exit-codes.ts";

const page = readFileSync(path.join(repositoryRoot, "docs/command-line.md"), "utf8");

test("every exit code is explained, and no other", () => {
  const codes = [...page.matchAll(/^\| (\d) +\| /gm)].map(([, code]) => Number(code));
  assert.deepEqual(codes, Object.values(exitCodes));
});
