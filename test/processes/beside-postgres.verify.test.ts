import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { requires } from "../support/requires.ts";
import { runNode } from "../support/run-command.ts";

test(
  "Better Auth answers on three nodes as it does on PostgreSQL",
  requires("postgres"),
  async (t) => {
    const script = "test/better-auth/beside-postgres/compare.ts";
    const printed = await runNode(["--import", "tsx", script], { cwd: repositoryRoot });
    t.diagnostic(printed);
    assert.match(printed, /with joins, \d{3} of \d{3} answers are equal/);
  },
);
