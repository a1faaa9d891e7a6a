/**
 * Writes a calendar timer as a data folder, a bucket, a backup and an export:
 * `node --import tsx test/node/data-folders/calendars/write.ts 0.10.0`. A sample that a release wrote is never
 * written again.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { runCli } from "../../../cli/cli-process.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { functions, nodeOptions } from "./functions.ts";

const folder = path.join(import.meta.dirname, process.argv[2]!);
assert.ok(!existsSync(folder), `${folder} exists: name the next release`);
const inside = (name: string): string => path.join(folder, name);

const [port = 0] = await pickPorts(1);
const node = await startNode({
  ...nodeOptions,
  functions,
  dataDir: inside("data-folder"),
  bucket: pathToFileURL(inside("bucket")).href,
  listen: { port },
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
await node.get("team", "red").subscribe();
for (const words of [
  ["backup", inside("backup")],
  ["export", inside("exported.ndjson")],
]) {
  const { how, stderr } = await runCli(["state", ...words, "--node", `ws://127.0.0.1:${port}`]);
  assert.equal(how, 0, stderr);
}
await node.leave();
for (const name of ["bucket/.staging~", "data-folder/lock"])
  rmSync(inside(name), { recursive: true, force: true });
