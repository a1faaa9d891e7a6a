/** The failed and waiting work that each version has stored can be retried or discarded. */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import * as main from "latticework";
import * as connectors from "latticework/connectors";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { FailedView } from "../../src/views/failed-work.ts";
import { runCli } from "../cli/cli-process.ts";
import { copySample } from "../node/data-folders/copy-sample.ts";
import { functionsOf, nodeOptions } from "../node/data-folders/kept-work/functions.ts";

/** Opens a copy of a sample, two hours after it was written. */
async function open(t: TestContext, version: string) {
  const sample = path.join(import.meta.dirname, "../node/data-folders/kept-work", version);
  const dataDir = await mkdtemp(path.join(tmpdir(), "kept-work-"));
  await copySample(path.join(sample, "data-folder"), dataDir);
  const outside = await readFile(path.join(sample, "outside.json"), "utf8");
  const { at } = JSON.parse(outside) as { at: number };
  const [now, shiftMs] = [Date.now.bind(Date), at + 2 * 3_600_000 - Date.now()];
  t.mock.method(Date, "now", () => now() + shiftMs);
  const functions = functionsOf(main, connectors, true);
  const node = await startNode({ ...nodeOptions, functions, dataDir });
  t.after(async () => {
    await node[Symbol.asyncDispose]();
    await rm(dataDir, { recursive: true });
  });
  const failed = (...words: string[]) => runCli(["failed", ...words, "--node", node.address]);
  const list = async () => JSON.parse((await failed("--json")).stdout) as FailedView;
  return {
    node,
    failed,
    list,
    listed: (count: number) =>
      until(`${count} items are listed`, patienceMs, async () => (await list()).count === count),
    arrived: async (balances: Record<string, number>) => {
      for (const [key, balance] of Object.entries(balances)) {
        const has = async () => (await node.get("account", key).balance()) === balance;
        await until(`${key} has ${balance}`, patienceMs, has);
      }
    },
  };
}

test("the sends that version 0.8.0 has kept as refused can be discarded and retried", async (t) => {
  const { failed, list, listed, arrived } = await open(t, "0.8.0");
  await listed(129);
  const { id } = (await list()).items.find(({ key }) => key === "payroll/june")!;
  assert.equal((await failed("payroll/june", "--id", id, "--discard", "--yes")).how, 0);
  assert.equal((await failed("--retry", "--all")).how, 0);
  await arrived({ june: 126, gone: 2 });
  await listed(0);
});

test("all kinds of work that version 0.9.0 has kept can be retried", async (t) => {
  const { node, failed, list, listed, arrived } = await open(t, "0.9.0");
  await listed(137);
  const car = node.get("rental", "car");
  assert.equal(await car.with({ acks: 1, idempotencyKey: "first" }).pay(), 1);
  assert.equal(await car.pay(), 2);
  assert.equal((await failed("--retry", "--all", "--force", "--yes")).how, 0);
  await arrived({ june: 129, gone: 2, refunds: 30, deposits: 50, meter: 12, ledger: 15 });
  await listed(1);
  const [, missed] = /missed (\d+) events of shop\/room/.exec((await list()).items[0]!.message!)!;
  await arrived({ inbox: 50 - Number(missed) });
});
