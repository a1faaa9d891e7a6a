/**
 * Writes a data folder, a bucket and a backup whose sends and events have a trace of zeros. Only 0.7.0
 * and earlier versions store those, so run it in a checkout of 0.7.0:
 * `node --import tsx test/node/data-folders/zero-traces/write.ts`.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { until } from "../../../../scripts/cluster/until.ts";
import { runCli } from "../../../cli/cli-process.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { functionsThat, nodeOptions, recordNothing } from "./functions.ts";

const inside = (name: string): string => path.join(import.meta.dirname, "0.7.0", name);
assert.ok(!existsSync(inside(".")), "the sample exists, and is never written again");

recordNothing();
const [port = 0] = await pickPorts(1);
const node = await startNode({
  ...nodeOptions,
  functions: functionsThat({ isOpen: false }),
  dataDir: inside("data-folder"),
  bucket: { url: pathToFileURL(inside("bucket")).href, everyMs: 1_000 },
  listen: { port },
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
const ann = node.get("account", "ann");
for (const to of ["early", "closed", "late"]) await ann.pay(to);
const paidAt = Date.now();
const address = `ws://127.0.0.1:${port}`;
const { how, stderr } = await runCli(["state", "backup", inside("backup"), "--node", address]);
assert.equal(how, 0, stderr);
await until(
  "all is saved",
  30_000,
  () => Date.now() - node.status().bucket!.lagMs > paidAt + 1_000,
);
for (const name of ["bucket/.staging~", "data-folder/lock"])
  rmSync(inside(name), { recursive: true, force: true });
// A node that left in order would wait for the calls that are under way.
process.exit(0);
