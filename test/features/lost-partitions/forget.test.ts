/** Two of four nodes are lost, with both copies of some partitions, and an operator forgets them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lostPartitionsFeature } from "../../../src/features/lost-partitions/feature.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { recoveryText } from "../../../src/views/recovery.ts";
import { money, openBank, prod } from "../bucket/bank.ts";
import { ids, partitionCount, setUp, victims } from "./site.ts";

test("the partitions are loaded from the bucket once both owners are forgotten", async () => {
  const bank = await setUp();
  bank.kill(victims);
  await bank.untilDead("d");
  const waiting = await bank.forget(["c"]);
  assert.deepEqual([waiting.lostCount, waiting.awaited], [bank.lost.size, ["d"]]);
  const done = await bank.forget(["d"]);
  assert.deepEqual([done.refoundedCount, done.keyCount], [bank.lost.size, bank.lostNames.length]);
  assert.match(recoveryText(done)[0]!, /whose changes since 2\d+-.* may be lost/);
  assert.equal(await bank.total("a"), money);
  await bank.fund();
  await bank.stop(["a", "b"]);
  await bank.start(["next"]);
  assert.equal(await bank.total(), 2 * money);
  bank.assertNoDefects();
});

test("what was saved aside after the first loss counts", async () => {
  const bank = await setUp();
  bank.kill(["c"]);
  const key = bank.keysOf("user", true)[0]!;
  await bank.untilDead("c");
  await bank.time.settled(bank.user(key, "d").add(7));
  await bank.time.sleep(40_000);
  bank.kill(["d"]);
  await bank.forget();
  assert.equal(await bank.time.settled(bank.user(key).coins()), 7);
});

test("without a bucket they stay lost until the operator agrees, and status says so", async () => {
  const bank = await setUp({ hasBucket: false });
  bank.kill(victims);
  assert.match(recoveryText(await bank.forget()).join(), /forget --start-empty/);
  assert.match(await bank.troubles(), /no running node has a copy of \d+ partitions/);
  await assert.rejects(bank.total("a"), { code: "unavailable" });
  // Two operators at once.
  const both = await Promise.all([bank.recover(true, "a"), bank.recover(true, "b")]);
  assert.equal(both[0].refoundedCount + both[1].refoundedCount, bank.lost.size);
  assert.equal(await bank.total("a"), money - 100 * bank.lostNames.length);
  await bank.rest();
  assert.equal(await bank.troubles(), "");
  bank.assertNoDefects();
});

test("owners that have restarted without their data need no forgetting", async () => {
  const bank = await setUp();
  bank.kill(victims);
  await bank.restart();
  assert.equal((await bank.recover()).refoundedCount, bank.lost.size);
  assert.equal(await bank.total("a"), money);
});

test("a bucket that is out of reach is waited for, also with the flag", async () => {
  const bank = await setUp();
  bank.kill(victims);
  bank.bucket.isDown = true;
  assert.equal((await bank.forget()).isRetrying, true);
  assert.equal((await bank.recover(true)).refoundedCount, 0);
  bank.bucket.isDown = false;
  await bank.time.sleep(10_000);
  assert.equal(await bank.total("a"), money);
});

test("forgotten owners that return in time restore the partitions", async () => {
  const bank = await setUp({ hasBucket: false, hasDisks: true });
  bank.kill(victims);
  await bank.forget();
  await bank.restart();
  assert.equal(await bank.total("a"), money);
  assert.equal((await bank.recover(true)).refoundedCount, 0);
});

test("a repeated forget reaches an owner that has returned since", async () => {
  const bank = await setUp({ hasBucket: false, hasDisks: true });
  bank.kill(victims);
  await bank.forget();
  await bank.time.sleep(30_000);
  bank.begin(["c"], { bucket: undefined, join: ["a"] });
  await bank.time.sleep(10_000);
  bank.node("a").forget("d");
  await bank.time.sleep(10_000);
  assert.equal(await bank.total("a"), money);
});

for (const hasBucket of [true, false])
  test(`owners that return too late set their keys aside, ${hasBucket ? "with" : "without"} a bucket`, async () => {
    const bank = await setUp({ hasBucket, hasDisks: true });
    const { time, cluster } = bank;
    const name = bank.lostNames[0]!;
    bank.bucket.isDown = true;
    await time.settled(bank.get(name).deposit(5));
    await time.sleep(1_000);
    bank.kill(victims);
    bank.bucket.isDown = false;
    await bank.forget();
    await bank.recover(true);
    await time.settled(bank.get(name, "a").deposit(1));
    // Apart from the others, they elect each other and serve on.
    cluster.network.split(["a", "b"], victims);
    bank.begin(victims, { bucket: hasBucket ? prod : undefined, join: ids });
    await time.sleep(40_000);
    await time.settled(bank.get(name, "c").deposit(10));
    cluster.network.heal();
    await time.sleep(30_000);
    await bank.rest();
    assert.equal(await time.settled(bank.get(name, "c").balance()), hasBucket ? 101 : 1);
    const { folder } = bank.node("c").parts.foundation.disk!;
    const partition = partitionOf("account", name, partitionCount);
    const files = await time.settled(folder.list("set-aside"));
    const file = files.find((one) =>
      new RegExp(`^partition-${partition}-.*jsonl$`).test(one.name),
    )!;
    const bytes = Buffer.alloc(file.bytes);
    await time.settled(folder.read(`set-aside/${file.name}`, 0, bytes));
    assert.match(bytes.toString(), new RegExp(`"key":"${name}","state":{"balance":115}`));
    assert.match(await bank.troubles(), /set-aside holds the old keys of \d+ partitions/);
    await time.settled(folder.remove("set-aside"));
    await time.sleep(6_000);
    assert.equal(bank.node("c").status().setAside, undefined);
    bank.assertNoDefects();
  });

test("a survivor that holds no copy still knows its cluster after a restart", async () => {
  const bank = await openBank({ replicas: 1, partitionCount: 1, hasDisks: true });
  await bank.start(["a"], { bucket: undefined });
  await bank.start(["b"], { bucket: undefined, join: ["a"], createWith: 1 });
  await bank.time.sleep(120_000);
  assert.equal(bank.node("a").parts.partitions.replica(0)?.role, "absent");
  bank.kill(["b", "a"]);
  bank.begin(["a"], { bucket: undefined });
  await bank.time.sleep(30_000);
  const survivor = bank.node("a");
  survivor.forget("b");
  const { partitionRecovery } = survivor.parts.feature(lostPartitionsFeature)!;
  assert.equal((await bank.time.settled(partitionRecovery.recover(true))).refoundedCount, 1);
  await bank.time.settled(bank.get("ann", "a").deposit(1));
  bank.assertNoDefects();
});
