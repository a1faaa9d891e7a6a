/**
 * Writes what the disks of a cluster of two hold after a power cut:
 * `node --import tsx test/node/data-folders/write.ts 0.10.0`, and the same with `tables/0.10.0` and the
 * other folders in `samples` below. With `0.10.0-stopped`, the nodes stop in order first. Compress large
 * files with `gzip` afterwards.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { freePorts } from "../../../scripts/cluster/free-ports.ts";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import * as cursors from "./cursors/functions.ts";
import { fill } from "./events-and-texts/fill.ts";
import { functionsThat as eventFunctionsThat } from "./events-and-texts/functions.ts";
import * as excerpts from "./excerpts/functions.ts";
import { functionsThat, type Known } from "./functions.ts";
import * as ledgers from "./ledgers/functions.ts";
import * as migrations from "./migrations/functions.ts";
import { partitionCountOf } from "./partition-count.ts";
import * as sinks from "./sinks/functions.ts";
import * as tables from "./tables/functions.ts";
import * as outcomes from "./task-outcomes/functions.ts";
import { fill as fillTasks } from "./tasks/fill.ts";
import { functionsThat as taskFunctionsThat } from "./tasks/functions.ts";
import * as transactions from "./transactions/functions.ts";
import * as unique from "./unique/functions.ts";

const format = process.argv[2]!;
const target = path.join(import.meta.dirname, format);
assert.ok(!existsSync(target), `${target} exists: name the next release`);
const samples = {
  ".": { functionsThat, fill: fillKinds },
  "events-and-texts": { functionsThat: eventFunctionsThat, fill },
  tasks: { functionsThat: taskFunctionsThat, fill: fillTasks },
  "task-outcomes": { functionsThat: outcomes.functionsThat, fill: outcomes.fill },
  "cold-keys": { functionsThat, fill: fillCold },
  transactions,
  tables,
  sinks,
  migrations,
  unique,
  excerpts,
  cursors,
  ledgers,
};
const sample = samples[path.dirname(format) as keyof typeof samples];
const partitionCount = partitionCountOf(format);
const folder = mkdtempSync(path.join(tmpdir(), "data-folders-"));
const ids = ["a", "b"];
const ports = await freePorts(ids.length, 20_000);
// Nobody listens at the addresses that the nodes note, so that they find nobody when they are started again.
const addresses = ids.map((_, index) => `ws://127.0.0.1:${index + 1}`);
const ways = new Map(addresses.map((own, at) => [own, `ws://127.0.0.1:${String(ports[at])}`]));

const nodes: LatticeNode[] = [];
for (const [index, nodeId] of ids.entries()) {
  const place = { listen: { port: ports[index]! }, advertise: addresses[index]! };
  const dataDir = path.join(folder, nodeId);
  const functions = sample.functionsThat({ isOpen: false });
  const join = addresses.slice(0, index);
  const options = { ...place, functions, nodeId, dataDir, join, acks: "durable" } as const;
  const coldKeys = sample.fill === fillCold || sample.fill === excerpts.fill;
  nodes.push(await launchInspectable({ ...options, coldKeys }, { ways, partitionCount }));
}
await until("both have all copies", 30_000, () =>
  nodes.every((node) => node.status().copies === partitionCount),
);
nodes[0]!.parts.fence.begin();
await sample.fill(nodes);
const stop = () => Promise.all(nodes.map((node) => node.leave()));
if (format.endsWith("-stopped")) await stop();
const filter = (file: string): boolean => path.basename(file) !== "lock";
cpSync(folder, target, { recursive: true, filter });
await stop();
rmSync(folder, { recursive: true });

async function fillKinds(all: readonly LatticeNode[]): Promise<void> {
  const node = all[0]!;
  for (const number of [1, 2, 3]) {
    await node.get<Known["thing"]>("thing", `key-${number}`).fill(number);
  }
  await node.get<Known["sender"]>("sender", "of-one").post("one");
}

/** Leaves the cold keys of the first node in images, and those of the second in evictions. */
async function fillCold(all: readonly LatticeNode[]): Promise<void> {
  await fillKinds(all);
  for (const { parts } of all) {
    const held = [...parts.partitions.held()];
    await until("the things are cold", 30_000, () => {
      for (const [, replica] of held) {
        replica.pack(Infinity, () => false);
        replica.evict(Infinity);
      }
      return held.reduce((sum, [, { memory }]) => sum + memory.coldKeys, 0) >= 3;
    });
    if (parts === all[0]!.parts)
      for (const [partition] of held) parts.partitions.writeImage(partition);
    await until("all is synced", 30_000, () => parts.foundation.disk!.backlogBytes === 0);
  }
}
