/** Writes a sample bucket: `node --import tsx test/features/bucket/samples/write.ts 0.10.0`. */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { launchInspectable } from "../../../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { chainLimits } from "../../../../src/features/bucket/saving/next-instant.ts";
import { recentLimits } from "../../../../src/replication/copy/recent-commits.ts";
import type { Known } from "../../../node/data-folders/functions.ts";
import { partitionCountOf } from "../../../node/data-folders/partition-count.ts";
import { fill as fillTasks } from "../../../node/data-folders/tasks/fill.ts";
import { functionsThat, secret } from "./functions.ts";

// With these, even a small sample has checkpoints, deltas and patches.
chainLimits.checkpointEvery = 3;
Object.assign(recentLimits, { tableBytesMin: 1, shareMax: 0 });

const format = process.argv[2]!;
const folder = path.join(import.meta.dirname, format);
assert.ok(!existsSync(folder), `${folder} exists: name the next release`);
const node = await launchInspectable(
  {
    functions: functionsThat({ isOpen: false }),
    bucket: { url: pathToFileURL(folder).href, everyMs: 1_000 },
    secret,
    listen: { port: 0 },
    // Nobody listens at this address, so a node that opens the sample finds no member.
    advertise: "ws://127.0.0.1:1",
  },
  { ways: new Map(), partitionCount: partitionCountOf(format) },
);
const saved = async (): Promise<void> => {
  const now = node.parts.clusterNow();
  const isSaved = (): boolean => node.parts.clusterNow() - node.figures().bucket!.lagMs > now;
  await until("all is saved", 30_000, isSaved);
};
const thing = (number: number) => node.get<Known["thing"]>("thing", `key-${number}`).fill(number);
const room = node.get<ReturnType<typeof functionsThat>["room"]>("room", "lobby");

await saved();
await thing(1);
await room.fill();
await saved();
await thing(2);
await room.fill();
await saved();
await thing(3);
await node.get<Known["sender"]>("sender", "of-one").post("one");
await fillTasks([node]);
await saved();
await room.trim();
await node.leave();
rmSync(path.join(folder, ".staging~"), { recursive: true });
