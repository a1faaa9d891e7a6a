/** What is billed besides calls, on real nodes. `sleep.json` is the sample of its format: never edit it. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { CloudEvent } from "cloudevents";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { startNode, type UsageEvent } from "../../../src/entry/node.ts";
import { readSleep, writeSleep } from "../../../src/features/usage/sleep-file.ts";
import { clusterSecret, userNamed } from "../../support/user.ts";

const folder = mkdtempSync(path.join(tmpdir(), "latticework-bill-"));
after(() => rmSync(folder, { recursive: true }));

/** Takes at least 100 ms on any machine. */
function spin(): void {
  for (const last = performance.now() + 100; performance.now() < last;);
}
const failing = pathToFileURL(path.join(folder, "failing.mjs"));
writeFileSync(failing, `export default () => { (${String(spin)})(); throw new Error("no"); };`);

const notes = defineFunction({
  state: { text: crdt.register("") },
  tasks: {
    async work(task) {
      spin();
      await task.step("good", spin);
      spin();
      await task.step("bad", () => assert.fail(), { attempts: 2, backoffMs: 1 }).catch(spin);
    },
  },
  handlers: {
    write: ({ state }) => state.text.set("text"),
    work: (ctx) => ctx.start("work", null),
    compute: (ctx) => ctx.compute(failing),
  },
  queries: { isIdle: (ctx) => ctx.tasks().length === 0 },
});

async function start(dataDir?: string, join: readonly string[] = []) {
  const events: UsageEvent[] = [];
  const node = await startNode({
    functions: { notes },
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
    dataDir,
    join,
    secret: clusterSecret,
    auth: () => userNamed("ann"),
    usage: { to: (batch) => void events.push(...batch) },
  });
  const call = (handler: string) =>
    node.fetch(new Request(`http://app/fn/notes/a/${handler}`, { method: "POST" }));
  const bill = () => node.leave().then(() => events);
  return { node, call, bill };
}

const ofAnn = (events: readonly UsageEvent[], figure: "calls" | "failures" | "cpuMs"): number =>
  events.reduce((sum, { subject, data }) => sum + (subject === "ann" ? data[figure] : 0), 0);

test("steps and the code around them are billed to whoever started the task", async () => {
  const { node, call, bill } = await start();
  await call("work");
  await until("the task ends", patienceMs, () => node.get("notes", "a").isIdle());
  const events = await bill();
  assert.deepEqual([ofAnn(events, "calls"), ofAnn(events, "failures")], [4, 2]);
  assert.ok(ofAnn(events, "cpuMs") >= 400);
});

test("a computation is billed even if it fails", async () => {
  const { call, bill } = await start();
  await call("compute");
  assert.ok(ofAnn(await bill(), "cpuMs") >= 100);
});

test("a sleep is billed once, day by day, in CloudEvents that all have a subject", async () => {
  const dataDir = path.join(folder, "single");
  const first = await start(dataDir);
  await first.call("write");
  const { data } = (await first.bill()).findLast((event) => event.data.storedBytes > 0)!;
  const { boot, stored } = readSleep(dataDir)!;
  assert.deepEqual(stored, [["notes", data.storedBytes]]);

  const sleep = { ...readSleep(path.join(repositoryRoot, "test/features/usage"))!, boot };
  writeSleep(dataDir, sleep);
  const events = await (await start(dataDir)).bill();
  assert.deepEqual(
    events.slice(0, 2).map((event) => [event.data.from, event.data.byteHours]),
    [
      ["2025-11-30T23:00:00.000Z", 1_000],
      ["2025-12-01T00:00:00.000Z", 24_000],
    ],
  );
  assert.ok(events.slice(1).every((event, index) => event.data.from === events[index]!.data.to));
  assert.equal(new Set(events.map(({ id }) => id)).size, events.length);
  assert.ok(events.every((event) => new CloudEvent({ ...event }).subject === "(none)"));

  // A process that crashes leaves the file of the one before it.
  writeSleep(dataDir, sleep);
  assert.ok((await (await start(dataDir)).bill())[0]!.data.from >= data.to);
  writeFileSync(path.join(dataDir, "sleep.json"), "damaged");
  assert.ok((await (await start(dataDir)).bill())[0]!.data.from >= data.to);
});

test("a node that leaves its keys to another one records no sleep", async () => {
  const dataDir = path.join(folder, "member");
  const first = await start(dataDir);
  await first.call("write");
  const second = await start(undefined, [first.node.address]);
  await first.bill();
  await second.bill();
  assert.equal(readSleep(dataDir), undefined);
});
