/** A cluster of one node whose only storage is its bucket. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openBank, prod, type account, type Bank } from "./bank.ts";

const byDefault = { bucket: { url: prod, everyMs: undefined } };

async function afterKill(bank: Bank, key: string): Promise<number> {
  bank.kill(["a"]);
  await bank.start(["copy"], { bucket: "s3://simulated/copy", from: prod });
  return bank.time.settled(bank.get(key).balance());
}

test("a lone node answers after the next save, saves at most once a second, and says so", async () => {
  const bank = await openBank();
  await bank.start(["a"], byDefault);
  const { time } = bank;
  await time.sleep(2_000);
  assert.equal(bank.logs.filter((line) => line.includes("--bucket-every")).length, 1);
  const [startedAt, before] = [time.now, bank.keysIn("prod/instants/").length];
  const depositFiveTimes = async (): Promise<void> => {
    for (let count = 0; count < 5; count++) await bank.get("ann").deposit(1);
  };
  await time.settled(Promise.all(Array.from({ length: 20 }, depositFiveTimes)));
  const seconds = (time.now - startedAt) / 1_000;
  assert.ok(seconds < 8, `${seconds} s`);
  assert.ok(bank.keysIn("prod/instants/").length - before <= seconds + 1);
  assert.equal(await afterKill(bank, "ann"), 100);
});

test("an import is saved once whenSaved has resolved", async () => {
  const bank = await openBank();
  await bank.start(["a"], byDefault);
  await bank.time.sleep(2_000);
  const entry = { function: "account", key: "ann", state: { balance: 7 } };
  await bank.time.settled(bank.node().writeState(entry));
  await bank.time.settled(bank.node().whenSaved());
  assert.equal(await afterKill(bank, "ann"), 7);
});

for (const [what, ids, more, acks] of [
  ["everyMs is given", ["a"], { bucket: { url: prod, everyMs: 10_000 } }, undefined],
  ["the node has a disk", ["a"], { hasDisk: true }, undefined],
  ["there are two nodes", ["a", "b"], {}, undefined],
  ['acks is "majority"', ["a"], {}, "majority"],
] as const)
  test(`no answer waits for the bucket if ${what}`, async () => {
    const bank = await openBank();
    await bank.start(ids, { ...byDefault, ...more });
    await bank.time.sleep(3_000);
    const ann = bank.node().get<typeof account>("account", "ann").with({ acks });
    const startedAt = bank.time.now;
    for (let count = 0; count < 5; count++) await bank.time.settled(ann.deposit(1));
    assert.ok(bank.time.now - startedAt < 1_000);
  });

test("a call is not answered as done while the bucket cannot be written", async () => {
  const bank = await openBank();
  await bank.start(["a"], byDefault);
  await bank.time.sleep(2_000);
  bank.bucket.isDown = true;
  await assert.rejects(bank.time.settled(bank.get("ann").deposit(1)), { indeterminate: true });
  bank.bucket.isDown = false;
  await bank.time.settled(bank.get("bob").deposit(1));
  assert.equal(await afterKill(bank, "bob"), 1);
});
