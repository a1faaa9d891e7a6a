/**
 * Writes a data folder in which the record of a failed step is nested deeper than a value may be. Only
 * 0.7.0 and earlier versions store that, so run it in a checkout of 0.7.0:
 * `node --import tsx test/node/data-folders/deep-errors/write.ts`.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "latticework/node";
import { nodeOptions } from "./functions.ts";

const dataDir = path.join(import.meta.dirname, "0.7.0");
assert.ok(!existsSync(dataDir), "the sample exists, and is never written again");

// Nobody listens at this address, so a node that opens the sample finds no member.
const node = await startNode({ ...nodeOptions, dataDir, advertise: "ws://127.0.0.1:1" });
const order = node.get("order", "ann");
await order.place();
while ((await order.status()) !== "waiting") await sleep(10);
await node.leave();
rmSync(path.join(dataDir, "lock"), { recursive: true, force: true });
