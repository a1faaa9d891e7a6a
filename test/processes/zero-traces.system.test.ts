/** Up to 0.7.0, nodes stored the trace of zeros that a tracer gives when it records nothing. */
import assert from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { startNode, type Node } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { runCli } from "../cli/cli-process.ts";
import { functionsThat, nodeOptions } from "../node/data-folders/zero-traces/functions.ts";

const functions = functionsThat({ isOpen: true });
const options = { ...nodeOptions, functions };

async function copyOf(t: TestContext, name: string): Promise<string> {
  const folder = await mkdtemp(path.join(tmpdir(), "zero-traces-"));
  t.after(() => rm(folder, { recursive: true }));
  const sample = path.join(import.meta.dirname, "../node/data-folders/zero-traces/0.7.0", name);
  await cp(sample, folder, { recursive: true });
  return folder;
}

async function assertWhole(node: Node<typeof functions>): Promise<void> {
  const balanceOf = (key: string) => node.get("account", key).balance();
  const payees = () => node.get("journal", "ann").payees();
  await until("the last payment and its event arrive", patienceMs, async () => {
    return (await balanceOf("late")) > 0 && (await payees()).length > 2;
  });
  assert.deepEqual(await Promise.all(["ann", "early", "late"].map(balanceOf)), [-30, 10, 10]);
  assert.deepEqual(await payees(), ["early", "closed", "late"]);
  assert.deepEqual(
    node.failedSends().map(({ target }) => target),
    ["account/closed"],
  );
}

test("a data folder with traces of zeros opens whole", async (t) => {
  await using node = await startNode({ ...options, dataDir: await copyOf(t, "data-folder") });
  await assertWhole(node);
});

test("a bucket with traces of zeros opens whole", async (t) => {
  const bucket = pathToFileURL(await copyOf(t, "bucket")).href;
  await using node = await startNode({ ...options, bucket, from: bucket });
  await assertWhole(node);
});

test("a backup with traces of zeros is restored whole", async (t) => {
  await using node = await startNode(options);
  const words = ["state", "restore", await copyOf(t, "backup"), "--node", node.address];
  const { how, stderr } = await runCli(words);
  assert.equal(how, 0, stderr);
  await runCli(["resume", "--node", node.address]);
  await assertWhole(node);
});
