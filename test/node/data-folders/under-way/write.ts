/**
 * Writes a cluster of two with all kinds of work under way, as data folders after a kill and after a stop, and as
 * a backup: `node --import tsx test/node/data-folders/under-way/write.ts 0.10.0`. With `0.10.0-bucket`, the cluster
 * also has a bucket. `outside.json` gets the effects that the work has if the same version finishes it.
 */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { launchInspectable } from "../../../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { keptRangeOf, type Head } from "../../../../src/features/bucket/format/head.ts";
import { noop } from "../../../../src/model/empty.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { decodeNote } from "../../../../src/state/encoding/notes.ts";
import { runCli } from "../../../cli/cli-process.ts";
import { secret } from "../../../features/bucket/samples/functions.ts";
import { keysWithIntents, stall } from "../../../features/transactions/stall.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { partitionCount } from "../functions.ts";
import { finish, open } from "./finish.ts";
import { failedWork, functionsOf, laterMs, transactions, type Known } from "./functions.ts";

const name = process.argv[2]!;
const target = path.join(import.meta.dirname, name);
assert.ok(!existsSync(target), `${target} exists: name the next release`);
const hasBucket = name.endsWith("-bucket");
const folder = mkdtempSync(path.join(tmpdir(), "under-way-"));

const never = () => new Promise<never>(noop);
/** The ids that the work on each key has passed to the provider in its first run. */
const seen = new Map<string, readonly string[]>();
const passing: readonly string[] = ["answered call", ...Object.values(transactions).flat()];
const functions = functionsOf((key, ids) => {
  if (!seen.has(key)) seen.set(key, ids);
  if (failedWork.includes(key)) throw new Error("no answer");
  return passing.includes(key) || never();
});

const ports = await pickPorts(2);
// Nobody listens at the addresses that the nodes note, so a node that opens the sample finds no member.
const addresses = ports.map((_, at) => `ws://127.0.0.1:${at + 1}`);
const ways = new Map(addresses.map((own, at) => [own, `ws://127.0.0.1:${ports[at]!}`]));
const nodes: LatticeNode[] = [];
for (const [at, nodeId] of ["a", "b"].entries()) {
  const place = {
    listen: { port: ports[at]! },
    advertise: addresses[at]!,
    join: addresses.slice(0, at),
  };
  const bucket = { url: pathToFileURL(path.join(folder, "bucket")).href, everyMs: 1_000 };
  const stores = { dataDir: path.join(folder, nodeId), ...(hasBucket && { bucket }) };
  const options = { ...place, ...stores, nodeId, functions, secret };
  nodes.push(await launchInspectable(options, { ways, partitionCount }));
}
const soon = (what: string, holds: () => boolean | Promise<boolean>) => until(what, 20_000, holds);
await soon("both have all copies", () =>
  nodes.every((node) => node.status().copies === partitionCount),
);
const order = (key: string) => nodes[0]!.get<Known["order"]>("order", key);
const desk = (key: string) => nodes[0]!.get<Known["desk"]>("desk", key);
const once = (key: string) => order(key).with({ idempotencyKey: "first" });
const notes = () =>
  nodes.flatMap(({ parts }) =>
    [...parts.partitions.held()].flatMap(([, replica]) =>
      [...replica.notes].flatMap(([key, all]) =>
        all.map(({ bytes }) => `${decodeNote(bytes).type} ${key}`),
      ),
    ),
  );

await nodes[0]!.get<Known["account"]>("account", "holder").take("held");
await once("answered call").place("one");
once("unanswered call").place("one").catch(noop);
for (const word of ["one", "two"]) await desk("old and new sends").send(word);
await desk("failed send").send("one");
await desk("wrapped send").sendWrapped();
await desk("stateless send").sendStateless();
for (const key of ["recipient", "recipient", "failed event"]) await desk(key).route();
await order("follower").follow();
for (const word of ["one", "two"]) await desk("follower").tell(word);
for (const key of ["firing timer", "failed timer"]) await order(key).schedule(0);
await order("later timer").schedule(laterMs);
for (const key of ["task in a step", "task in a call", "failed task"]) await order(key).start();
await order("ending task").startIdle();
for (const status of ["waiting", "sleeping"]) await order(`${status} task`).start();
for (const status of ["waiting", "sleeping", "failed"])
  await soon(
    `a task is ${status}`,
    async () => (await order(`${status} task`).tasks())[0] === status,
  );
await soon("the calls fail", () => nodes.flatMap((node) => node.failedSends({})).length === 3);
await soon("all work has begun", () => seen.size === 15);
await soon("the old sends are in their outboxes", () => notes().length === 0);

for (const stage of ["decided", "prepared"] as const) {
  for (const key of transactions[stage]) {
    await stall(nodes, stage, () => once(key).enroll());
    await soon(`${key} has its intent`, () =>
      nodes.flatMap(keysWithIntents).includes(`account/${key}`),
    );
  }
}
for (const word of ["one", "two"]) await desk("new sends").send(word);
await desk("old and new sends").send("three");
// The first node has the open work in images, and the second only in its journal.
const { parts } = nodes[0]!;
for (const [partition] of parts.partitions.held()) parts.partitions.writeImage(partition);
const filledAt = parts.clusterNow();
await soon("all is stored", () => {
  if (nodes.some((node) => node.parts.foundation.disk!.backlogBytes > 0)) return false;
  if (!hasBucket) return seen.has("new sends");
  const head = JSON.parse(readFileSync(path.join(folder, "bucket/head.json"), "utf8")) as Head;
  return keptRangeOf(head).newestAt > filledAt;
});

const filter = (file: string): boolean => !["lock", ".staging~"].includes(path.basename(file));
cpSync(folder, path.join(target, "killed"), { recursive: true, filter });
// The intents that are not among these notes are in ledgers.
const expected = [
  ...["decision order/decided", "decision order/large decided"],
  ...["intent account/decided", "intent account/prepared"],
  ...["sends desk/new sends", "sends desk/old and new sends"],
];
assert.deepEqual([...new Set(notes())].sort(), hasBucket ? [] : expected);
const backup = ["state", "backup", path.join(target, "backup")];
const { how, stderr } = await runCli([...backup, "--node", ways.get(addresses[0]!)!]);
assert.equal(how, 0, stderr);
await Promise.all(nodes.map((node) => node.leave()));
cpSync(folder, path.join(target, "stopped"), { recursive: true, filter });
rmSync(folder, { recursive: true });
for (const found of readdirSync(target, { recursive: true, withFileTypes: true })) {
  if (!found.isFile()) continue;
  const file = path.join(found.parentPath, found.name);
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
  rmSync(file);
}

await test("the work ends with the ids of its first runs", async (t) => {
  const at = Date.now();
  const effects = await finish(await open(t, name, "killed", at));
  for (const [key, ids] of seen)
    for (const id of ids) assert.ok(JSON.stringify(effects[key]).includes(id), key);
  writeFileSync(path.join(target, "outside.json"), `${JSON.stringify({ at, effects }, null, 2)}\n`);
});
