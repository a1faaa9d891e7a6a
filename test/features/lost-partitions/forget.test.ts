/** Two of four nodes are lost, with both copies of some partitions, and an operator forgets them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { committedEntity } from "../../../scripts/simulation/judges/committed-entity.ts";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { lostPartitionsFeature } from "../../../src/features/lost-partitions/feature.ts";
import { claimIdOf } from "../../../src/features/unique/claims.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { ofNodes } from "../../../src/runtime/clients/access.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { recoveryText } from "../../../src/views/recovery.ts";
import { money, names, openBank, prod } from "../bucket/bank.ts";

const ids = ["a", "b", "c", "d"];
const victims = ["c", "d"];
const partitionCount = 32;

async function setUp({ hasBucket = true, hasDisks = false } = {}) {
  const gate = { isOpen: true };
  const inbox = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async take(ctx) {
        while (!gate.isOpen) await ctx.sleep(500);
        ctx.state.count.add(1);
      },
      touch: (ctx) => ctx.state.count.add(0),
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const user = defineFunction({
    state: { coins: crdt.counter() },
    handlers: {
      mail: (ctx, to: string): void => void ctx.send(inbox, to).take(),
      name: (ctx, name: string | null) => ctx.claim("name", name),
      add: (ctx, coins: number) => ctx.state.coins.add(coins),
      pay: transaction(async (ctx, to: string): Promise<void> => {
        ctx.state.coins.add(-1);
        await ctx.get(user, to).add(1);
      }),
    },
    queries: { coins: (ctx) => ctx.state.coins.value },
  });
  const bank = await openBank({ replicas: 2, partitionCount, hasDisks }, { inbox, user });
  const { time, cluster } = bank;
  const bucket = hasBucket ? prod : undefined;
  await bank.start(["a"], { bucket });
  await bank.start(ids.slice(1), { bucket, join: ["a"], createWith: 1 });
  const rest = () => bank.until("rest", () => whyBusy(cluster.running()) === undefined);
  await rest();
  await bank.fund();
  const lost = new Set<number>();
  for (const [partition, { role, owners }] of bank.node("c").parts.partitions.held())
    if (role !== "removed" && owners?.processes.every((one) => victims.includes(nodeOf(one))))
      lost.add(partition);
  const isLost = (name: string, key: string) => lost.has(partitionOf(name, key, partitionCount));
  const keys = Array.from({ length: 400 }, (_, at) => `k${at}`);
  const lostNames = names.filter((name) => isLost("account", name));
  assert.ok(lostNames.length > 0);
  await time.sleep(25_000);
  const recover = (mayStartEmpty = false, id = "a") =>
    time.settled(
      bank.node(id).parts.feature(lostPartitionsFeature)!.refounder.recover(mayStartEmpty),
    );
  const untilDead = (id: string) =>
    bank.until(id, () => bank.node("a").parts.cluster.members.get(id)?.status === "dead");
  async function forget(gone = victims) {
    for (const id of gone) await untilDead(id);
    for (const id of gone) bank.node("a").forget(id);
    return recover();
  }
  return {
    ...bank,
    gate,
    lost,
    lostNames,
    isLost,
    rest,
    recover,
    forget,
    untilDead,
    /** Keys of a function that are lost, or that survive. */
    keysOf: (name: string, areLost: boolean) => keys.filter((key) => isLost(name, key) === areLost),
    user: (key: string, id = "a") => bank.node(id).get<typeof user>("user", key),
    inbox: (key: string) => bank.node("a").get<typeof inbox>("inbox", key),
    restart: () => bank.start(victims, { bucket, join: ["a", "b"], createWith: 1 }),
    troubles: async (id = "a") =>
      (await time.settled(overviewOf(bank.node(id), ofNodes))).troubles
        .map(({ what }) => what)
        .join(),
  };
}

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

for (const [afterMs, wasDelivered] of [
  [0, false],
  [0, true],
  [300_000, true],
] as const)
  test(`a saved send that ${wasDelivered ? "has" : "has not"} arrived runs once, ${afterMs} ms later`, async () => {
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
    for (const end = time.now + afterMs; time.now < end; await time.sleep(20_000))
      await time.settled(bank.inbox(targets[0]!).touch());
    bank.kill(victims);
    bank.bucket.isDown = false;
    const { doubtfulSendCount } = await bank.forget();
    bank.gate.isOpen = true;
    await time.sleep(60_000);
    const counts = targets.map((target) => bank.inbox(target).count());
    assert.deepEqual(await time.settled(Promise.all(counts)), [1, 1]);
    const failed = bank.cluster.running().flatMap((node) => node.failedSends({}));
    assert.deepEqual([doubtfulSendCount, failed.length], afterMs > 0 ? [1, 1] : [0, 0]);
    bank.assertNoDefects();
  });

for (const hasBucket of [true, false])
  test(`a value stays taken although its claim key was lost, ${hasBucket ? "with" : "without"} a bucket`, async () => {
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

test("a loaded key holds the value that it had freed, unless another has taken it", async () => {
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

test("no key stays locked by a transaction whose other half was lost", async () => {
  const bank = await setUp();
  const { time } = bank;
  const [lost, kept] = [
    bank.keysOf("user", true).slice(0, 8),
    bank.keysOf("user", false).slice(0, 8),
  ];
  let isPaying = true;
  const pay = async (from: string, to: string): Promise<void> => {
    while (isPaying) await bank.user(from).pay(to);
  };
  for (const [at, key] of lost.entries())
    (at % 2 ? pay(key, kept[at]!) : pay(kept[at]!, key)).catch(() => undefined);
  const hasIntent = () => committedEntity(bank.cluster.running(), `user/${kept[1]}`)?.ledgerIfAny;
  await time.run({ untilAt: time.now + 1_000, condition: () => hasIntent() !== undefined });
  bank.kill(victims);
  isPaying = false;
  await bank.until("a key is locked", () =>
    /is locked until/.test(JSON.stringify(["a", "b"].map((id) => bank.node(id).status()))),
  );
  await bank.forget();
  await time.settled(Promise.all([...lost, ...kept].map((key) => bank.user(key).add(1))));
  await bank.rest();
  bank.assertNoDefects();
});
