/** Up to 0.7.0, a task stored the data of an error deeper than nodes would read. */
import assert from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { deep, nodeOptions } from "../node/data-folders/deep-errors/functions.ts";

test("a data folder with deep data in a step's error opens, and its task goes on", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "deep-errors-"));
  t.after(() => rm(dataDir, { recursive: true }));
  const sample = path.join(import.meta.dirname, "../node/data-folders/deep-errors/0.7.0");
  await cp(sample, dataDir, { recursive: true });
  await using node = await startNode({ ...nodeOptions, dataDir });
  const order = node.get("order", "ann");
  assert.equal(await order.review(), true);
  await until("the task has ended", patienceMs, async () => (await order.status()) === undefined);
  assert.deepEqual(await order.problem(), deep);
});
