/**
 * Writes a sample backup and a sample bucket, each with the two open transactions of `functions.ts`:
 * `node --import tsx test/node/data-folders/ledgers/write-saved.ts 0.10.0`. Samples that a release
 * wrote are never written again.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { launchInspectable } from "../../../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { keptRangeOf, type Head } from "../../../../src/features/bucket/format/head.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { runCli } from "../../../cli/cli-process.ts";
import { secret } from "../../../features/bucket/samples/functions.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { partitionCount } from "../functions.ts";
import { fill, functionsThat } from "./functions.ts";

const name = `${process.argv[2]!}-intents`;
const tests = path.join(import.meta.dirname, "../../..");
const backup = path.join(tests, "cli/backups", name);
const bucket = path.join(tests, "features/bucket/samples", name);
assert.ok(!existsSync(backup) && !existsSync(bucket), `${name} exists: name the newest format`);

const ports = await pickPorts(2);
// Nobody listens at the addresses that the bucket notes, so a node that opens it finds no member.
const addresses = ports.map((_, at) => `ws://127.0.0.1:${at + 1}`);
const ways = new Map(addresses.map((own, at) => [own, `ws://127.0.0.1:${ports[at]!}`]));
const nodes: LatticeNode[] = [];
for (const [at, port] of ports.entries()) {
  const place = { listen: { port }, advertise: addresses[at]!, join: addresses.slice(0, at) };
  const saving = { bucket: { url: pathToFileURL(bucket).href, everyMs: 1_000 }, secret };
  const options = { ...place, ...saving, functions: functionsThat() };
  nodes.push(await launchInspectable(options, { ways, partitionCount }));
}
await until("both have all copies", 30_000, () =>
  nodes.every((node) => node.status().copies === partitionCount),
);
const { parts } = nodes[0]!;
await fill(nodes);
const filledAt = parts.clusterNow();
const { how, stderr } = await runCli([
  "state",
  "backup",
  backup,
  "--node",
  ways.get(addresses[0]!)!,
]);
assert.equal(how, 0, stderr);
await until("all is saved", 30_000, () => {
  const head = JSON.parse(readFileSync(path.join(bucket, "head.json"), "utf8")) as Head;
  return keptRangeOf(head).newestAt > filledAt;
});
rmSync(path.join(bucket, ".staging~"), { recursive: true, force: true });
// A node that left in order would first end the transactions.
process.exit(0);
