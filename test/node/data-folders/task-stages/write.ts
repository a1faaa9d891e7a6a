/**
 * Writes a data folder of a node that was killed with a task at each of its stages:
 * `node --import tsx test/node/data-folders/task-stages/write.ts CHECKOUT VERSION`, where CHECKOUT is a
 * checkout of that version.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type * as Main from "latticework";
import type * as Launch from "../../../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type * as Turns from "../../../../src/features/tasks/task-turns.ts";
import { functionsOf, nodeOptions, stagesOf } from "./functions.ts";

const [checkout = ".", name = ""] = process.argv.slice(2);
const dataDir = path.join(import.meta.dirname, name);
assert.ok(!existsSync(dataDir), "the sample exists, and is never written again");
const load = (file: string): Promise<unknown> =>
  import(pathToFileURL(path.resolve(checkout, file)).href);
const main = (await load("src/entry/main.ts")) as typeof Main;
const { launchInspectable } = (await load(
  "scripts/cluster/launch-inspectable.ts",
)) as typeof Launch;
const { TaskTurns } = (await load("src/features/tasks/task-turns.ts")) as typeof Turns;

const never = (): Promise<never> => new Promise(() => undefined);
// The claim of one task and the removal of another never get their turns.
let hasEnded = false;
const change = Reflect.get(TaskTurns.prototype, "change");
TaskTurns.prototype.change = function (entity, token, apply) {
  if (entity === "job/pending" || (entity === "job/ending" && hasEnded)) return never();
  return change.call(this, entity, token, (task, draft) => {
    const result = apply(task, draft);
    hasEnded ||= task?.isEnding === true;
    return result;
  }) as Promise<never>;
};

let isInStep = false;
const functions = functionsOf(main, (key) => key === "running" && ((isInStep = true), never()));
// Nobody listens at this address, so a node that opens the sample finds no member.
const advertise = "ws://127.0.0.1:1";
const node = await launchInspectable(
  { ...nodeOptions, functions, dataDir, advertise },
  { ways: new Map(), partitionCount: nodeOptions.partitions },
);
const job = (key: string) => node.get<typeof functions.job>("job", key);
for (const stage of stagesOf(name)) {
  await job(stage).start();
  await until(`a task is ${stage}`, 30_000, async () => (await job(stage).status()) === stage);
}
await until("the step runs", 30_000, () => isInStep);
await job("last").with({ acks: "durable" }).add();
rmSync(path.join(dataDir, "lock"), { recursive: true, force: true });
// A node that left in order would wait for the step.
process.exit(0);
