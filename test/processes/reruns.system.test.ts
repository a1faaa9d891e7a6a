/** Work that a node was killed in finishes once, also if an earlier version has begun it. */
import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import * as main from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { functionsOf, killedWork, nodeOptions } from "../node/data-folders/reruns/functions.ts";
import * as staged from "../node/data-folders/task-stages/functions.ts";

/** Opens a sample a minute after it was written, because its records expire. */
async function open(t: TestContext, version: string) {
  const sample = path.join(import.meta.dirname, "../node/data-folders/reruns", version);
  const outside = await readFile(path.join(sample, "outside.json"), "utf8");
  const before = JSON.parse(outside) as { at: number; charges: Record<string, string> };
  const [now, shiftMs] = [Date.now.bind(Date), before.at + 60_000 - Date.now()];
  t.mock.method(Date, "now", () => now() + shiftMs);
  const dataDir = await mkdtemp(path.join(tmpdir(), "reruns-"));
  await cp(path.join(sample, "data-folder"), dataDir, { recursive: true });
  const charges: Record<string, string> = {};
  const functions = functionsOf(main, { isUp: true, charge: (order, id) => (charges[order] = id) });
  const node = await startNode({ ...nodeOptions, functions, dataDir });
  t.after(async () => {
    await node[Symbol.asyncDispose]();
    await rm(dataDir, { recursive: true });
  });
  return { node, charges, before, entries: (key: string) => node.get("account", key).entries() };
}

for (const version of ["0.7.0", "0.8.0"]) {
  test(`the work that ${version} was killed in finishes once, with the ids that it had`, async (t) => {
    const { node, charges, before, entries } = await open(t, version);
    await node.get("order", "key").with({ idempotencyKey: "k" }).place();
    for (const work of killedWork) {
      const placedAt = () => node.get("order", work).placedAt();
      await until(`the ${work} ends`, patienceMs, async () => (await placedAt()).length > 0);
      assert.deepEqual(await entries(work), [...(await placedAt()), 0], work);
    }
    assert.deepEqual(charges, before.charges);
  });
}

test("the tasks that 0.7.0 has left pending, running and ending finish once", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "reruns-"));
  const sample = path.join(import.meta.dirname, "../node/data-folders/task-stages/0.7.0");
  await cp(sample, dataDir, { recursive: true });
  const attempts: string[] = [];
  const functions = staged.functionsOf(main, (key, attempt) => attempts.push(`${key} ${attempt}`));
  const node = await startNode({ ...staged.nodeOptions, functions, dataDir });
  t.after(async () => {
    await node[Symbol.asyncDispose]();
    await rm(dataDir, { recursive: true });
  });
  for (const stage of staged.stages) {
    const job = node.get("job", stage);
    await until(`${stage} is gone`, patienceMs, async () => (await job.status()) === undefined);
    assert.equal(await job.added(), 1, stage);
  }
  assert.deepEqual(attempts.sort(), ["pending 1", "running 2"]);
});

test("a failed send of 0.8.0 is retried without its fee, and with the debit that it had refunded", async (t) => {
  const { node, entries } = await open(t, "0.8.0");
  await until("the failed send is listed", patienceMs, () => node.failedSends().length > 0);
  await node.redeliver("order/failed", node.failedSends()[0]!.id);
  await until("it succeeds", patienceMs, async () => (await entries("to")).length > 0);
  assert.equal((await entries("fee")).length, 1);
  assert.deepEqual(await entries("from"), [-10, 10, -10, 10, -10, 10, -10]);
});
