/** What `latticework explain` says is what the page about errors says. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { explanations } from "../../src/cli/verbs/explanations.ts";

const row = /^\| `(\w+)` +\| (.+?) +\| (.+?) +\| (.+?) +\|$/gm;

test("the command line explains errors as docs/errors.md does", () => {
  const page = readFileSync(path.join(repositoryRoot, "docs/errors.md"), "utf8");
  const told = [...page.matchAll(row)].map(([, code, effect, retried, advice = ""]) => {
    // A terminal shows no links.
    return [code, { effect, retried, advice: advice.replaceAll(/ \(\[[^\]]+\]\([^)]+\)\)/g, "") }];
  });
  assert.deepEqual(Object.fromEntries(told), explanations);
});
