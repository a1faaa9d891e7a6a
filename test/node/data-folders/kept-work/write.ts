/**
 * Writes a data folder with failed and waiting work, and compresses each of its files:
 * `node --import tsx test/node/data-folders/kept-work/write.ts CHECKOUT VERSION`, where CHECKOUT is a built
 * checkout of that version.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import type * as Main from "latticework";
import type * as Connectors from "latticework/connectors";
import type * as NodeEntry from "latticework/node";
import { until } from "../../../../scripts/cluster/until.ts";
import { functionsOf, nodeOptions } from "./functions.ts";

const [checkout = ".", version = ""] = process.argv.slice(2);
const folder = path.join(import.meta.dirname, version);
assert.ok(!existsSync(folder), "the sample exists, and is never written again");
const entry = (file: string) => pathToFileURL(path.resolve(checkout, "dist/entry", file)).href;
const main = (await import(entry("main.js"))) as typeof Main;
const connectors = (await import(entry("connectors.js"))) as typeof Connectors;
const { startNode } = (await import(entry("node.js"))) as typeof NodeEntry;

const dataDir = path.join(folder, "data-folder");
const functions = functionsOf(main, connectors, false);
if (version !== "0.8.0") {
  // A node notes its cluster's id when the members change.
  const founder = await startNode({ ...nodeOptions, functions, dataDir });
  const visitor = await startNode({ ...nodeOptions, functions, join: [founder.address] });
  await visitor.leave();
  await setTimeout(1_000);
  await founder.leave();
}
const node = await startNode({
  ...nodeOptions,
  functions,
  dataDir,
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
const failed = (count: number) =>
  until(`${count} calls have failed`, 60_000, () => node.failedSends().length === count);

await node.get("payroll", "gone").pay(2);
await node.get("payroll", "gone").close();
await node.get("payroll", "june").pay(130);
// Version 0.8.0 keeps only 128 refusals of a key.
await failed(version === "0.8.0" ? 130 : 132);
const { sender, id } = node.failedSends({ key: "june" })[0]!;
await node.discardFailed(sender, id);
if (version !== "0.8.0") {
  await node.get("cart", "ann").buy();
  await node.get("rental", "bike").begin();
  await node.get("rental", "car").with({ acks: 1, idempotencyKey: "first" }).pay();
  await node.get("readings", "0").start();
  await node.get("readings", "0").pause();
  await node.get("account", "inbox").join();
  for (let at = 0; at < 15; at++) await node.get("shop", "main").tell("sold");
  for (let at = 0; at < 50; at++) {
    await node.get("shop", "room").tell("said");
    // The relay must keep up, so that only the inbox misses events.
    await setTimeout(100);
  }
  await failed(136);
}
await node.get("payroll", "last").with({ acks: "durable" }).pay(0);
writeFileSync(path.join(folder, "outside.json"), JSON.stringify({ at: Date.now() }));
rmSync(path.join(dataDir, "lock"), { recursive: true, force: true });
for (const found of readdirSync(dataDir, { recursive: true, withFileTypes: true })) {
  if (!found.isFile()) continue;
  const file = path.join(found.parentPath, found.name);
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
  rmSync(file);
}
// A node that left in order would wait for the calls that hang.
process.kill(process.pid, "SIGKILL");
