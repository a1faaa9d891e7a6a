/** A bucket hands the cluster format on, and stays open to the last release until the upgrade is finished. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newestFormat } from "../../../src/model/version.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { money, openBank, prod, type Bank } from "./bank.ts";

/** The formats of a node's cluster and of its bucket. */
function formatsOf(bank: Bank, id: string, prefix?: string): unknown[] {
  return [bank.node(id).status().format, bank.head(prefix).format];
}

async function funded(options?: Parameters<typeof openBank>[0]): Promise<Bank> {
  const bank = await openBank(options);
  await bank.start(["a"]);
  await bank.fund();
  await bank.time.sleep(25_000);
  return bank;
}

test("an unfinished upgrade outlasts all nodes, and so does a finish in an idle cluster", async () => {
  const buggify: { format: 10 | undefined } = { format: 10 };
  const bank = await funded({ buggify });
  // Later nodes learn the format from the bucket alone.
  buggify.format = undefined;
  await bank.stop(["a"]);
  await bank.start(["b", "c"]);
  await bank.start(["copy"], { bucket: "s3://simulated/copy", from: prod });
  await bank.time.sleep(60_000);
  for (const id of ["b", "c"]) assert.deepEqual(formatsOf(bank, id), [10, 1]);
  assert.deepEqual(formatsOf(bank, "copy", "copy"), [10, 1]);

  await bank.time.settled(finishUpgrade(bank.node("c").parts));
  await bank.time.sleep(25_000);
  bank.kill(["b", "c"]);
  await bank.start(["d"]);
  assert.deepEqual(formatsOf(bank, "d"), [newestFormat, 3]);
  assert.equal(await bank.total("d"), money);
  bank.assertNoDefects();
});

test("a new cluster has nothing to finish after a restart", async () => {
  const bank = await funded();
  await bank.stop(["a"]);
  await bank.start(["b"]);
  assert.deepEqual(formatsOf(bank, "b"), [newestFormat, 2]);
});
