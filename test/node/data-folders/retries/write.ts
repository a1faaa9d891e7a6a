/**
 * Writes a data folder of a node that was killed in the middle of its work, with a retry in an outbox:
 * `node --import tsx test/node/data-folders/retries/write.ts CHECKOUT VERSION`, where CHECKOUT is a built
 * checkout of that version. Version 0.9.0 goes on from the sample of 0.8.0, and is killed in the forced retries.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type * as Main from "latticework";
import type * as NodeEntry from "latticework/node";
import { freePorts } from "../../../../scripts/cluster/free-ports.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { runCli } from "../../../cli/cli-process.ts";
import { functionsOf, killedWork, nodeOptions } from "./functions.ts";

const [checkout = ".", stage] = process.argv.slice(2);
assert.ok(stage === "0.8.0" || stage === "0.9.0");
const folder = path.join(import.meta.dirname, stage);
assert.ok(!existsSync(folder), "the sample exists, and is never written again");
if (stage === "0.9.0") cpSync(path.join(import.meta.dirname, "0.8.0"), folder, { recursive: true });
const entry = (file: string) => pathToFileURL(path.resolve(checkout, "dist/entry", file)).href;
const main = (await import(entry("main.js"))) as typeof Main;
const { startNode } = (await import(entry("node.js"))) as typeof NodeEntry;

const charges: Record<string, string> = {};
const [port = 0] = await freePorts(1, 23_400);
const node = await startNode({
  ...nodeOptions,
  listen: { port },
  functions: functionsOf(main, { stage, see: (name, id) => (charges[name] = id) }),
  dataDir: path.join(folder, "data-folder"),
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
const order = (key: string) => node.get("order", key);
const failedOf = (key: string) => node.failedSends({ function: "order", key })[0];

if (stage === "0.8.0") {
  await order("desk").queue();
  await order("declined").declined();
  await node.get("bell", "door").ring("event");
  await order("onExpire").expire();
  for (const work of ["onEnd", "every", "catching"] as const) await order(work)[work]();
}
const failedCount = stage === "0.8.0" ? 2 : 5;
await until("the calls fail", 30_000, () => node.failedSends().length === failedCount);
void order("queued").block();
await until("the target is blocked", 30_000, () => "block" in charges);
if (stage === "0.8.0") await node.redeliver("order/desk", failedOf("desk")!.id);
else {
  const words = `failed --retry --all --force --yes --node ws://127.0.0.1:${port}`;
  assert.equal((await runCli(words.split(" "))).how, 0);
  await until(
    "the timer is declined",
    30_000,
    () => failedOf("declined")?.code === "failed_precondition",
  );
}
await until("all work is under way", 30_000, () =>
  killedWork.every((work) => `account/${work}` in charges),
);
await node.get("account", "last").with({ acks: "durable" }).add(0);
delete charges["block"];
writeFileSync(path.join(folder, "outside.json"), JSON.stringify({ at: Date.now(), charges }));
rmSync(path.join(folder, "data-folder/lock"), { recursive: true, force: true });
// A node that left in order would wait for the calls that are under way.
process.kill(process.pid, "SIGKILL");
