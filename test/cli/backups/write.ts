/**
 * Writes a sample backup, with an export of the same keys:
 * `node --import tsx test/cli/backups/write.ts 0.8.0`. A sample that a release wrote is never
 * written again.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import { newestFormat } from "../../../src/model/version.ts";
import * as migrations from "../../node/data-folders/migrations/functions.ts";
import { partitionCountOf } from "../../node/data-folders/partition-count.ts";
import * as tables from "../../node/data-folders/tables/functions.ts";
import * as unique from "../../node/data-folders/unique/functions.ts";
import { runCli } from "../cli-process.ts";
import { functions } from "./versioned.ts";

const releasedFormats = [
  "format-1",
  "format-2",
  "busy-pairs",
  "tables",
  "0.3.0",
  "0.4.0",
  "before-0.5.0",
  "0.5.0",
  "0.6.0",
  "0.6.0-one-partition",
  "0.7.0",
];

const [format = "0.8.0"] = process.argv.slice(2);
if (releasedFormats.includes(format)) {
  throw new Error(`${format} is released, so its sample is frozen: name the newest format`);
}
const folder = path.join(import.meta.dirname, format);
rmSync(folder, { recursive: true, force: true });
const node = await launchInspectable(
  {
    functions: { ...functions, ...migrations.functionsThat({ isOpen: false }) },
    listen: { port: 0 },
  },
  { ways: new Map(), partitionCount: partitionCountOf(format) },
);
node.parts.format.require(newestFormat, "a sample");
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
