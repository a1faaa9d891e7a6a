/**
 * Writes a data folder of a node that was killed in the middle of its work, and has a send that has failed
 * three times: `node --import tsx test/node/data-folders/reruns/write.ts CHECKOUT NAME`, where CHECKOUT is
 * a built checkout of the version that is to write it.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type * as Main from "latticework";
import type * as NodeEntry from "latticework/node";
import { until } from "../../../../scripts/cluster/until.ts";
import { functionsOf, killedWork, nodeOptions } from "./functions.ts";

const [checkout = ".", name = ""] = process.argv.slice(2);
const folder = path.join(import.meta.dirname, name);
assert.ok(!existsSync(folder), "the sample exists, and is never written again");
const entry = (file: string) => pathToFileURL(path.resolve(checkout, "dist/entry", file)).href;
const main = (await import(entry("main.js"))) as typeof Main;
const { startNode } = (await import(entry("node.js"))) as typeof NodeEntry;

const charges: Record<string, string> = {};
const node = await startNode({
  ...nodeOptions,
  functions: functionsOf(main, { isUp: false, charge: (order, id) => (charges[order] = id) }),
  dataDir: path.join(folder, "data-folder"),
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
await node.get("order", "failed").fail();
for (let count = 1; ; count++) {
  await until("the send fails", 30_000, () => node.failedSends().length > 0);
  if (count === 3) break;
  await node.redeliver("order/failed", node.failedSends()[0]!.id);
}
for (const work of ["timer", "send", "task"] as const) await node.get("order", work)[work]();
void node.get("order", "key").with({ idempotencyKey: "k" }).place();
await until("all work is under way", 30_000, () => killedWork.every((work) => work in charges));
await node.get("account", "last").with({ acks: "durable" }).add(0);
writeFileSync(path.join(folder, "outside.json"), JSON.stringify({ at: Date.now(), charges }));
rmSync(path.join(folder, "data-folder/lock"), { recursive: true, force: true });
// A node that left in order would wait for the calls that are under way.
process.exit(0);
