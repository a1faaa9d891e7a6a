/** Better Auth's rows in the backups and exports of earlier versions. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { startNode } from "latticework/node";
import {
  assertRowsWork,
  copySample,
  sampleNames,
} from "../../node/data-folders/better-auth/open.ts";
import { nodeOptions } from "../../node/data-folders/better-auth/site.ts";
import { runCli } from "../cli-process.ts";

for (const name of sampleNames) {
  for (const [verb, file] of [
    ["restore", "backup"],
    ["import", "exported.ndjson"],
  ] as const) {
    test(`users stay signed in after state ${verb} of what ${name} saved`, async (t) => {
      const { folder, visit } = await copySample(t, name);
      await using node = await startNode(nodeOptions);
      const words = ["state", verb, path.join(folder, file), "--node", node.address];
      // From 0.7.0 on, a file beside an export says that it is whole.
      if (verb === "import" && name !== "0.6.0") words.push("--prune", "--yes");
      const { how, stderr } = await runCli(words);
      assert.equal(how, 0, stderr);
      await runCli(["resume", "--node", node.address]);
      await assertRowsWork(node, visit);
    });
  }
}
