/** A bucket hands the cluster format on, and stays open to the last release until the upgrade is finished. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newestFormat } from "../../../src/model/version.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { money, openBank, prod, type Bank } from "./bank.ts";

type Settings = { oldestFormat?: 11; format?: 11 | 12 };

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
  const buggify: Settings = { format: 12 };
  const bank = await funded({ buggify });
  // Later nodes learn the format from the bucket alone.
  delete buggify.format;
  await bank.stop(["a"]);
  await bank.start(["b", "c"]);
  await bank.start(["copy"], { bucket: "s3://simulated/copy", from: prod });
  await bank.time.sleep(60_000);
  for (const id of ["b", "c"]) assert.deepEqual(formatsOf(bank, id), [12, 3]);
  assert.deepEqual(formatsOf(bank, "copy", "copy"), [12, 3]);

  await bank.time.settled(finishUpgrade(bank.node("c").parts));
  await bank.time.sleep(25_000);
  bank.kill(["b", "c"]);
  await bank.start(["d"]);
  assert.deepEqual(formatsOf(bank, "d"), [newestFormat, 4]);
  assert.equal(await bank.total("d"), money);
  bank.assertNoDefects();
});

test("a bucket below the oldest format is finished by the node that loads it, also after a crash", async () => {
  const buggify: Settings = { oldestFormat: 11, format: 11 };
  const bank = await funded({ buggify });
  await bank.stop(["a"]);
  assert.equal(bank.head().format, 2);
  delete buggify.format;
  delete buggify.oldestFormat;
  await bank.start(["b"]);
  bank.kill(["b"]);
  await bank.start(["c"]);
  await bank.time.sleep(25_000);
  assert.deepEqual(formatsOf(bank, "c"), [12, 3]);
  assert.equal(await bank.total("c"), money);
  bank.assertNoDefects();
});
