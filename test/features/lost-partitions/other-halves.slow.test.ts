/** Sends, claims and transactions between a lost partition and one that has survived. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { claimIdOf } from "../../../src/features/unique/claims.ts";
import { keysWithIntents } from "../transactions/stall.ts";
import { recoveries, setUp, victims, type wallet } from "./site.ts";

for (const [afterMs, wasDelivered] of [
  [0, false],
  [0, true],
  [300_000, true],
] as const)
  test(`sends, from the bucket: a saved send that ${wasDelivered ? "has" : "has not"} arrived runs at most once, ${afterMs} ms later`, async () => {
    const bank = await setUp();
    const { time } = bank;
    const targets = [bank.keysOf("inbox", false)[0]!, bank.keysOf("inbox", true)[0]!];
    const sender = bank.keysOf("user", true)[0]!;
    bank.gate.isOpen = false;
    for (const target of targets) await time.settled(bank.user(sender).mail(target));
    await time.sleep(15_000);
    bank.bucket.isDown = true;
    bank.gate.isOpen = wasDelivered;
    await time.sleep(3_000);
    for (const end = time.now + afterMs; time.now < end;) {
      await time.settled(bank.inbox(targets[0]!).touch());
      await time.sleep(20_000);
    }
    bank.kill(victims);
    bank.bucket.isDown = false;
    const { doubtfulSendCount } = await bank.forget();
    bank.gate.isOpen = true;
    await time.sleep(60_000);
    const counts = targets.map((target) => bank.inbox(target).count());
    assert.deepEqual(await time.settled(Promise.all(counts)), [1, 0]);
    const failed = bank.cluster.running().flatMap((node) => node.failedSends({}));
    assert.deepEqual([doubtfulSendCount, failed.length], afterMs > 0 ? [2, 2] : [1, 1]);
    assert.ok(failed.some(({ target }) => target === `inbox/${targets[1]!}`));
    bank.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`sends, ${way}: those that wait for a lost key arrive once, and those that are lost are reported`, async () => {
    const bank = await setUp({ hasBucket });
    const { time } = bank;
    const [lost, kept] = [true, false].map((isLost) => bank.keysOf("inbox", isLost)[0]!);
    await bank.saveForTheLastTime();
    bank.gate.isOpen = false;
    await time.settled(bank.user(bank.keysOf("user", true)[0]!).mail(lost!));
    bank.lose();
    bank.gate.isOpen = true;
    await bank.untilDead("d");
    for (const target of [lost!, kept!])
      await time.settled(bank.user(bank.keysOf("user", false)[0]!).mail(target));
    assert.match(await bank.bringBack(), /sends may be half done/);
    await time.sleep(30_000);
    assert.equal(await time.settled(bank.inbox(lost!).count()), 1);
    assert.equal(await time.settled(bank.inbox(kept!).count()), 1);
    bank.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`claims, ${way}: a value is free if its holder was lost`, async () => {
    const bank = await setUp({ hasBucket });
    const values = Array.from({ length: 20 }, (_, at) => `v${at}`);
    const claimAll = (keys: readonly string[]) =>
      bank.time.settled(Promise.all(values.map((value, at) => bank.user(keys[at]!).name(value))));
    await bank.saveForTheLastTime();
    await claimAll(bank.keysOf("user", true));
    bank.lose();
    await bank.bringBack();
    await claimAll(bank.keysOf("user", false));
    bank.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`claims, ${way}: a value stays taken although its claim key was lost`, async () => {
    const bank = await setUp({ hasBucket });
    const values = Array.from({ length: 100 }, (_, at) => `v${at}`);
    const value = values.find((one) =>
      bank.isLost("latticework.claim", claimIdOf("user", "name", one)),
    )!;
    const [holder, rival] = bank.keysOf("user", false);
    bank.bucket.isDown = true;
    await bank.time.settled(bank.user(holder!).name(value));
    bank.kill(victims);
    bank.bucket.isDown = false;
    await bank.forget();
    await bank.recover(true);
    await assert.rejects(bank.time.settled(bank.user(rival!).name(value)), {
      code: "already_exists",
    });
    await bank.time.settled(bank.user(holder!).name(null));
    await bank.time.settled(bank.user(rival!).name(value));
    bank.assertNoDefects();
  });

test("claims, from the bucket: a loaded key holds the value that it had freed, unless another has taken it", async () => {
  const bank = await setUp();
  const { time } = bank;
  const values = Array.from({ length: 20 }, (_, at) => `v${at}`);
  const holders = bank.keysOf("user", true);
  const rivals = bank.keysOf("user", false);
  const all = (change: (value: string, at: number) => Promise<unknown>) =>
    time.settled(Promise.allSettled(values.map(change)));
  await all((value, at) => bank.user(holders[at]!).name(value));
  await time.sleep(25_000);
  bank.bucket.isDown = true;
  await all((_, at) => bank.user(holders[at]!).name(null));
  await all(async (value, at) => at % 2 === 0 && bank.user(rivals[at]!).name(value));
  await time.sleep(10_000);
  bank.kill(victims);
  bank.bucket.isDown = false;
  const { duplicates } = await bank.forget();
  const expected = values.flatMap((_, at) =>
    at % 2 === 0 ? `user/${holders[at]} has the same name as user/${rivals[at]}` : [],
  );
  assert.deepEqual(duplicates.toSorted(), expected.toSorted());
  const ends = await all((value, at) => bank.user(rivals[50 + at]!).name(value));
  assert.ok(ends.every(({ status }) => status === "rejected"));
  bank.assertNoDefects();
});

for (const { way, hasBucket } of recoveries)
  test(`transactions, ${way}: no key stays locked by one whose other half was lost`, async () => {
    const bank = await setUp({ hasBucket });
    const { time } = bank;
    const [lost, kept] = [
      bank.keysOf("wallet", true).slice(0, 8),
      bank.keysOf("wallet", false).slice(0, 8),
    ];
    const handle = (key: string) => bank.node("a").get<typeof wallet>("wallet", key);
    let isPaying = true;
    const pay = async (from: string, to: string): Promise<void> => {
      while (isPaying) await handle(from).pay(to);
    };
    for (const [at, key] of lost.entries())
      (at % 2 ? pay(key, kept[at]!) : pay(kept[at]!, key)).catch(() => undefined);
    const hasIntent = (key: string) =>
      bank.cluster.running().flatMap(keysWithIntents).includes(`wallet/${key}`);
    const isLocked = () => kept.some((key, at) => at % 2 === 1 && hasIntent(key));
    await time.run({ untilAt: time.now + 1_000, condition: isLocked });
    assert.ok(isLocked());
    bank.kill(victims);
    isPaying = false;
    assert.match(await bank.bringBack(), /transactions and sends may be half done/);
    await time.settled(Promise.all([...lost, ...kept].map((key) => handle(key).add(1))));
    await bank.rest();
    bank.assertNoDefects();
  });
