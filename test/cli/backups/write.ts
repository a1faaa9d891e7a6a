/**
 * Writes a sample backup, with an export of the same keys:
 * `node --import tsx test/cli/backups/write.ts 0.10.0`.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import path from "node:path";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import * as migrations from "../../node/data-folders/migrations/functions.ts";
import { partitionCountOf } from "../../node/data-folders/partition-count.ts";
import * as tables from "../../node/data-folders/tables/functions.ts";
import * as unique from "../../node/data-folders/unique/functions.ts";
import { runCli } from "../cli-process.ts";
import { functions } from "./versioned.ts";

const format = process.argv[2]!;
const folder = path.join(import.meta.dirname, format);
assert.ok(!existsSync(folder), `${folder} exists: name the next release`);
const node = await launchInspectable(
  {
    functions: { ...functions, ...migrations.functionsThat({ isOpen: false }) },
    listen: { port: 0 },
  },
  { ways: new Map(), partitionCount: partitionCountOf(format) },
);
await tables.fill([node]);
await unique.fill([node]);
// This comes last, because it replaces all functions.
await migrations.fill([node]);
await node.reload(functions);
for (const words of [
  ["backup", folder],
  ["export", path.join(folder, "exported.ndjson")],
]) {
  const { how, stderr } = await runCli(["state", ...words, "--node", node.identity.address]);
  assert.equal(how, 0, stderr);
}
await node.leave();
