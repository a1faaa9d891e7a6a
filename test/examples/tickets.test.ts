/** The ticket shop's own test needs no Next.js. `test/package/next` tests its pages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runNode } from "../support/run-command.ts";

test("the ticket shop passes its own test, against the built package", async () => {
  const env = { ...process.env, TSX_TSCONFIG_PATH: "scripts/config/tsconfig.pages.json" };
  const args = ["--import", "tsx", "examples/tickets/tickets.test.ts"];
  assert.match(await runNode(args, { cwd: repositoryRoot, env }), /pass [1-9]/);
});
