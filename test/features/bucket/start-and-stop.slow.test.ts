/** Clusters end, in order or not, and others go on from their bucket. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal } from "../../../src/entry/main.ts";
import { variants } from "../../support/is-thorough.ts";
import { account, money, names, openBank, prod } from "./bank.ts";

const abc = ["a", "b", "c"];
const xyz = ["x", "y", "z"];
const dayMs = 86_400_000;

async function funded(ids = abc, ...options: Parameters<typeof openBank>) {
  const bank = await openBank(...options);
  await bank.start(ids);
  await bank.fund();
  await bank.time.sleep(25_000);
  return bank;
}

test("new nodes go on after the loss of all, with sleeping tasks and timers", async () => {
  const job = defineFunction({
    state: { ends: crdt.counter() },
    tasks: { nap: (task) => task.sleep("nap", 100_000) },
    handlers: {
      begin(ctx) {
        ctx.start("nap", undefined, { onEnd: "end" });
        ctx.schedule("end", { inMs: 100_000 });
      },
      end: internal((ctx) => ctx.state.ends.add(1)),
    },
    queries: { ends: (ctx) => ctx.state.ends.value },
  });
  const bank = await funded(abc, {}, { job });
  const { time } = bank;
  const one = () => bank.node().get<typeof job>("job", "one");
  await time.settled(one().begin());
  await time.sleep(12_000);
  bank.kill(abc);
  const killedAt = time.now;
  await bank.start(xyz);
  assert.ok(time.now - killedAt >= 30_000);
  assert.deepEqual([await bank.total(), await time.settled(one().ends())], [money, 0]);
  await time.sleep(100_000);
  assert.deepEqual([await time.settled(one().ends()), bank.head().generation], [2, 2]);
  bank.assertNoDefects();
});

for (const gapMs of variants([0, 5, 30, 100, 300, 3_000], 5)) {
  test(`a stop of all nodes, ${gapMs} ms apart, loses no call that was answered`, async () => {
    const bank = await funded(abc, { seed: gapMs + 1 });
    const { time, cluster } = bank;
    let answered = 0;
    const pay = async (id: string, name: string): Promise<void> => {
      const isPaid = () =>
        bank
          .get(name, id)
          .deposit(1)
          .then(
            () => true,
            () => false,
          );
      while (await isPaid()) {
        answered += 1;
        await new Promise<void>((resolve) => time.timers.after(5, resolve));
      }
    };
    const payers = abc.flatMap((id) => names.slice(0, 4).map((name) => pay(id, name)));
    const leaves = [];
    for (const id of abc) {
      await time.sleep(gapMs);
      leaves.push(cluster.leave(id));
    }
    await time.settled(Promise.all([...leaves, ...payers]));
    for (const id of abc) assert.equal(bank.node(id).failure, undefined);
    const stoppedAt = time.now;
    await bank.start(abc);
    assert.ok(time.now - stoppedAt < 10_000);
    const extra = (await bank.total()) - money - answered;
    assert.ok(extra >= 0 && extra <= payers.length, `${extra} more than was answered`);
  });
}

test("a node that joins during the last save takes over instead", async () => {
  const bank = await funded(["a"]);
  bank.bucket.isDown = true;
  await bank.time.settled(bank.get("a0").deposit(1));
  bank.cluster.start("b", { join: ["a"], bucket: prod });
  await bank.until("b is linked", () => bank.node("a").parts.wasLinked);
  await bank.stop(["a"]);
  assert.equal(await bank.total("b"), money + 1);
});

test("a stop that cannot save says what is lost", async () => {
  const bank = await funded();
  bank.bucket.isDown = true;
  await bank.time.settled(bank.get("a0").deposit(1));
  await bank.stop(abc);
  for (const id of abc) assert.match(bank.node(id).failure!.message, /changes since 2.* are lost/);
});

test("an idle cluster only renews its head, and its successor uploads nothing", async () => {
  const bank = await funded(["a"]);
  const requests: string[] = [];
  bank.bucket.onRequest = ({ method, key }) => void requests.push(`${method} ${key}`);
  await bank.time.sleep(100_000);
  assert.deepEqual(new Set(requests), new Set(["swap prod/head.json"]));
  assert.ok(requests.length >= 9 && requests.length <= 10, `${requests.length} requests`);
  assert.ok(bank.node().figures().bucket!.lagMs < 11_000);
  const data = bank.keysIn("prod/data/");
  await bank.stop(["a"]);
  await bank.start(["b"]);
  await bank.time.sleep(60_000);
  assert.deepEqual([bank.keysIn("prod/data/"), await bank.total()], [data, money]);
});

test("calls go on while the store is down, and the lag is reported until it is back", async () => {
  const bank = await funded();
  bank.bucket.isDown = true;
  await bank.fund();
  await bank.time.sleep(120_000);
  for (const id of abc)
    assert.match(bank.node(id).figures().bucket!.problem!, /since 2.*no answer/);
  bank.bucket.isDown = false;
  await bank.time.sleep(40_000);
  for (const id of abc) assert.equal(bank.node(id).figures().bucket!.problem, undefined);
  bank.kill(abc);
  await bank.start(["x"]);
  assert.equal(await bank.total(), 2 * money);
});

test("a node that waits for the old cluster to fall silent does not say that keys are lost", async () => {
  const bank = await funded(["a"]);
  await bank.time.sleep(12_000);
  bank.kill(["a"]);
  bank.begin(["x"]);
  await bank.time.sleep(2_000);
  const balance = bank.get("a0", "x").with({ timeoutMs: 5_000 }).balance();
  await assert.rejects(bank.time.settled(balance), { message: /x is starting.*see its log/ });
});

test("a node whose event loop is busy uploads many blocks in each of its turns", async () => {
  const bank = await funded(["a"]);
  const write = (name: string) => bank.get(name).write(name.padEnd(600_000));
  await bank.time.settled(Promise.all(names.map(write)));
  const { timers } = bank.node().parts.foundation.platform;
  let turnCount = 0;
  const afterPoll = (run: () => void) => {
    turnCount += 1;
    return timers.after(100, run);
  };
  Object.assign(timers, { afterPoll });
  const { instant } = bank.head();
  await bank.until("the notes are saved", () => bank.head().instant !== instant);
  assert.ok(turnCount > 0 && turnCount < names.length / 4, `${turnCount} turns`);
});

test("a bucket that cannot be read never gives an empty cluster", async () => {
  for (const ids of [["x"], xyz]) {
    const bank = await funded(["a"]);
    await bank.stop(["a"]);
    bank.bucket.isDown = true;
    bank.begin(ids);
    await bank.time.sleep(300_000);
    assert.ok(!ids.some(bank.isReady));
    assert.match(bank.logs.at(-1)!, /waiting for/);
    bank.bucket.isDown = false;
    await bank.until("they become ready", () => ids.every(bank.isReady));
    assert.equal(await bank.total(), money);
  }
});

test("a node without join addresses finds its cluster through the head", async () => {
  const bank = await funded(["a"]);
  await bank.start(["b"]);
  assert.deepEqual([await bank.total("b"), bank.head().generation], [money, 1]);
});

for (const isUsed of [false, true]) {
  test(`of two clusters started together on ${isUsed ? "a used" : "an empty"} prefix, one serves`, async () => {
    const bank = isUsed ? await funded(["old"]) : await openBank();
    if (isUsed) await bank.stop(["old"]);
    bank.cluster.network.split(abc, xyz);
    bank.begin(abc);
    bank.begin(xyz);
    await bank.time.sleep(200_000);
    assert.deepEqual([abc, xyz].map((ids) => ids.filter(bank.isReady).length).sort(), [0, 3]);
  });
}

test("a cluster that has lost its prefix saves its state aside and stops", async () => {
  const bank = await funded();
  const { cluster, bucket, time } = bank;
  cluster.network.split(abc, ["x", "reader"]);
  bucket.onRequest = ({ node }) => (abc.includes(node) ? "fail" : undefined);
  await bank.fund();
  await bank.start(["x"]);
  cluster.network.heal();
  bucket.onRequest = undefined;
  await bank.until("the first stops", () => abc.every((id) => cluster.life(id).state === "fatal"));
  const [, from] = /taken over.*--from (\S+)$/.exec(cluster.life("b").problem!.message)!;
  await bank.start(["reader"], { bucket: undefined, from });
  await time.sleep(30_000);
  assert.deepEqual([await bank.total("x"), await bank.total("reader")], [money, 2 * money]);
});

test("an old node that returns doubles nothing, and stops", async () => {
  const bank = await funded();
  const { cluster, time } = bank;
  cluster.pause("c");
  bank.kill(["a", "b"]);
  await bank.start(["a", "b"]);
  cluster.resume("c");
  await bank.until("c stops", () => cluster.life("c").state === "fatal");
  assert.match(cluster.life("c").problem!.message, /another cluster has taken over/);
  await time.sleep(10_000);
  assert.equal(await bank.total("a"), money);
});

test("data folders win over the bucket, unless the operator says that they are lost", async () => {
  const bank = await funded(abc, { hasDisks: true });
  await bank.time.settled(bank.get("a0").with({ acks: "durable" }).deposit(1));
  bank.kill(abc);
  bank.begin(["x"]);
  await bank.time.sleep(100_000);
  assert.ok(!bank.isReady("x"));
  assert.match(bank.logs.at(-1)!, /data folders may be newer.*--from s3:\/\/simulated\/prod/);
  await bank.start(abc);
  await bank.until("x joins", () => bank.isReady("x"));
  assert.equal(await bank.total(), money + 1);

  await bank.stop([...abc, "x"]);
  await bank.start(["y"], { from: prod });
  assert.deepEqual([await bank.total(), bank.node().figures().heldAt], [money + 1, undefined]);
  assert.match(await bank.refusal("a"), /another cluster than this node's data folder/);
});

test("a running cluster gets a bucket one node at a time", async () => {
  const bank = await openBank();
  await bank.start(abc, { bucket: undefined });
  await bank.fund();
  for (const id of abc) {
    await bank.stop([id]);
    await bank.start([id], { join: abc });
    await bank.time.sleep(45_000);
    if (id === "a") assert.match(bank.node(id).figures().bucket!.problem!, /is missing on b, c/);
  }
  bank.kill(abc);
  await bank.start(["x"]);
  assert.equal(await bank.total(), money);
});

test("a damaged or missing object is refused, with an earlier instant that is whole", async () => {
  for (const folder of ["prod/data/", "prod/instants/"]) {
    for (const isMissing of [false, true]) {
      const bank = await funded(["a"]);
      const before = bank.keysIn(folder);
      await bank.fund();
      await bank.stop(["a"]);
      const key = bank.keysIn(folder).find((each) => !before.includes(each))!;
      if (isMissing) bank.bucket.objects.delete(key);
      else bank.bucket.objects.get(key)!.fill(0, 60, 70);
      const refusal = await bank.refusal("x");
      const [, at] = /is (?:damaged|missing): .* --at (\S+)$/.exec(refusal) ?? assert.fail(refusal);
      assert.equal(bank.head().isClosed, true);
      await bank.start(["y"], { bucket: "s3://simulated/next", from: { url: prod, at } });
      assert.equal(await bank.total(), money);
    }
  }
});

test("a prefix whose head is damaged or gone does not pass for an empty one", async () => {
  const bank = await funded(["a"]);
  await bank.stop(["a"]);
  bank.bucket.objects.set("prod/head.json", new Uint8Array(0));
  assert.match(await bank.refusal("x"), /head\.json is damaged/);
  bank.bucket.objects.delete("prod/head.json");
  assert.match(await bank.refusal("y"), /has instants, but its head is missing/);
});

test("a store that ignores conditions takes backups, and is loaded only on request", async () => {
  const bank = await openBank();
  bank.bucket.ignoresConditions = true;
  await bank.start(["a"]);
  await bank.fund();
  await bank.stop(["a"]);
  assert.match(await bank.refusal("x"), /ignores conditional writes.*--from/);
  await bank.start(["y"], { from: prod });
  assert.deepEqual([await bank.total(), bank.keysIn("prod/probe")], [money, []]);
});

test("a send that had arrived is not run again by a cluster that starts months later", async () => {
  let gate = Promise.resolve();
  const payer = defineFunction({
    state: { unused: crdt.counter() },
    handlers: { pay: (ctx) => ctx.send(relay, "one").pass() },
  });
  const relay = defineFunction({
    deadlineMs: 60_000,
    state: { count: crdt.counter() },
    handlers: {
      async pass(ctx) {
        await ctx.get(account, "a0").deposit(1);
        await gate;
        ctx.state.count.add(1);
      },
    },
  });
  const bank = await funded(["a"], {}, { payer, relay });
  const { time } = bank;
  gate = new Promise(() => undefined);
  await time.settled(bank.node().get<typeof payer>("payer", "one").pay());
  await time.sleep(12_000);
  bank.kill(["a"]);
  gate = Promise.resolve();
  time.jump(200 * dayMs);
  // While the copy is held, its watermark passes the end of the record.
  await bank.start(["x"], { bucket: undefined, from: prod });
  await bank.fund();
  await bank.fund();
  await time.sleep(120_000);
  await time.settled(bank.node().bucket.resume());
  await time.sleep(30_000);
  assert.deepEqual([await bank.total(), bank.node().figures().outboxDepth], [3 * money + 1, 0]);
});

test("more data than memory loads with cold keys, also after a load that was cut short", async () => {
  const keyBudgetBytes = 400_000;
  const bank = await openBank({ hasDisks: true, coldKeys: true, buggify: { keyBudgetBytes } });
  const { time, cluster } = bank;
  const keys = Array.from({ length: 600 }, (_, at) => `k${at}`);
  const noteOf = (key: string): string => key.padEnd(10_000, ".");
  await bank.start(["a"]);
  for (const key of keys) await time.settled(bank.get(key).write(noteOf(key)));
  await bank.stop(["a"]);

  const loadedCount = (): number =>
    bank.cluster.life("x").node?.parts.partitions.budget.total("coldKeys") ?? 0;
  bank.begin(["x"], { from: prod });
  await time.run({ condition: () => loadedCount() > 0 });
  assert.ok(!bank.isReady("x"));
  cluster.powerOff("x");
  await bank.start(["x"], { from: prod });
  await time.sleep(2_000);
  assert.ok(loadedCount() > 0.9 * keys.length);
  cluster.powerOff("x");
  await bank.start(["x"]);
  assert.equal(bank.head().generation, 3);
  for (const key of keys) assert.ok((await time.settled(bank.get(key).note())) === noteOf(key));
  bank.assertNoDefects();
});
