/** Deploys in which the new nodes have no network to the old ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal } from "../../../src/entry/main.ts";
import { bucketFeature } from "../../../src/features/bucket/feature.ts";
import { codeFunction } from "../../../src/features/deploy/code-store.ts";
import { bucketFacts } from "../../../src/views/bucket-views.ts";
import { account, money, openBank, prod, type Bank } from "./bank.ts";

const xyz = ["x", "y", "z"];
const taking = { bucket: { url: prod, takeOver: true }, join: [] };

async function walledOff(
  ids: readonly string[],
  ...options: Parameters<typeof openBank>
): Promise<Bank> {
  const bank = await openBank(...options);
  await bank.start(ids, taking);
  await bank.fund();
  bank.cluster.network.split(ids, xyz);
  return bank;
}

for (const [old, hasDisks] of [
  [["a"], false],
  [["a"], true],
  [["a", "b", "c"], false],
] as const) {
  test(`${old.join()} ${hasDisks ? "with" : "without"} disks: a handover loses no call, and repeats no timer`, async () => {
    let chargeCount = 0;
    const order = defineFunction({
      state: { unused: crdt.counter() },
      handlers: {
        place: (ctx) => ctx.schedule("charge", { inMs: 40_000 }),
        charge: internal(() => void (chargeCount += 1)),
      },
    });
    const bank = await walledOff(old, { hasDisks }, { order });
    const { time, cluster } = bank;
    await time.settled(bank.node().get<typeof order>("order", "one").place());
    const next = xyz.slice(0, old.length);
    const begunAt = time.now;
    bank.begin(next, taking);
    const pay = () =>
      bank
        .get("a0", "a")
        .with({ timeoutMs: 2_000 })
        .deposit(1)
        .then(
          () => 1,
          () => 0,
        );
    let answered = 0;
    while (!next.every(bank.isReady)) {
      assert.ok(time.now < begunAt + 25_000, bank.logs.join("\n"));
      answered += await time.settled(pay());
      await time.sleep(100);
    }
    await time.sleep(90_000);
    assert.deepEqual([await bank.total("x"), chargeCount], [money + answered, 1]);
    const askedAt = time.now;
    await assert.rejects(time.settled(bank.get("a0", "a").balance()), { code: "unavailable" });
    assert.equal(time.now, askedAt);
    for (const id of old)
      assert.deepEqual([cluster.life(id).state, bank.isReady(id)], ["up", false]);
    await bank.stop(old);
    for (const id of old) assert.equal(bank.node(id).failure, undefined);
    assert.deepEqual([bank.head().generation, bank.keysIn("prod/aside/")], [2, []]);
    bank.assertNoDefects();
  });
}

test("a client of the old node goes on with the new one", async () => {
  const bank = await walledOff(["a"]);
  const { time, cluster } = bank;
  const client = await time.settled(cluster.connect<{ account: typeof account }>(["a", "x"]));
  await bank.start(["x"], taking);
  await time.settled(client.get("account", "a0").with({ timeoutMs: 30_000 }).deposit(1));
  assert.equal(await bank.total("x"), money + 1);
});

test("a node that reaches the cluster joins it, even after it has asked", async () => {
  const bank = await walledOff(["a"]);
  bank.begin(["x"], taking);
  await bank.until("x asks", () => bank.head().successor !== undefined);
  bank.cluster.network.heal();
  await bank.start(["y"], taking);
  await bank.time.sleep(30_000);
  assert.deepEqual([["a", "x", "y"].every(bank.isReady), bank.head().generation], [true, 1]);
});

test("of two new nodes that reach nobody, one serves in the end", async () => {
  const bank = await walledOff(["a"]);
  bank.cluster.network.split(["a"], ["x"], ["y"]);
  for (const id of ["x", "y"]) bank.begin([id], taking);
  await bank.time.sleep(120_000);
  const readyCount = ["a", "x", "y"].filter(bank.isReady).length;
  assert.deepEqual([readyCount, bank.head().generation, await bank.total()], [1, 3, money]);
});

test("the request of a node that has died stops nothing", async () => {
  const bank = await walledOff(["a"]);
  bank.begin(["x"], taking);
  await bank.until("x asks", () => bank.head().successor !== undefined);
  bank.kill(["x"]);
  await bank.time.sleep(30_000);
  assert.deepEqual([bank.isReady("a"), bank.head().successor], [true, undefined]);
});

for (const hasServed of [false, true]) {
  test(`the old node exits for a restart if the new one dies ${hasServed ? "after" : "before"} its claim`, async () => {
    const bank = await walledOff(["a"]);
    bank.begin(["x"], taking);
    await bank.until("a hands over", () => (hasServed ? bank.isReady("x") : !bank.isReady("a")));
    bank.kill(["x"]);
    await bank.until("a exits", () => bank.cluster.life("a").state === "fatal", 40_000);
    assert.match(bank.cluster.life("a").problem!.message, /its successor is gone/);
    await bank.start(["a"], taking);
    assert.equal(await bank.total(), money);
  });
}

test("sends that are under way go on in the new cluster", async () => {
  const relay = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async pass(ctx, left: number): Promise<void> {
        await ctx.sleep(400);
        ctx.send(account, "a0").deposit(1);
        if (left > 1) ctx.send(relay, `r${left}`).pass(left - 1);
      },
    },
  });
  const bank = await walledOff(["a"], {}, { relay });
  await bank.time.settled(bank.node().get<typeof relay>("relay", "first").pass(100));
  await bank.start(["x"], taking);
  await bank.time.sleep(60_000);
  assert.equal(await bank.total(), money + 100);
  bank.assertNoDefects();
});

test("a cluster whose uploads fail goes on serving, and hands over once they work", async () => {
  const bank = await walledOff(["a"]);
  await bank.time.sleep(15_000);
  bank.bucket.onRequest = ({ node, method }) =>
    node === "a" && method === "put" ? "fail" : undefined;
  bank.begin(["x"], taking);
  await bank.time.sleep(60_000);
  await bank.time.settled(bank.get("a0", "a").deposit(1));
  bank.bucket.onRequest = undefined;
  await bank.until("x serves", () => bank.isReady("x"));
  assert.equal(await bank.total("x"), money + 1);
});

for (const [stepMs, repeatCount] of [
  [700, 0],
  [3_600_000, 1],
] as const) {
  test(`a handover repeats ${repeatCount} task steps of ${stepMs} ms`, async () => {
    const begun: number[] = [];
    const job = defineFunction({
      state: { unused: crdt.counter() },
      tasks: {
        async work(task): Promise<void> {
          for (let at = 0; at < 50; at++)
            await task.step(`step ${at}`, async () => {
              begun.push(at);
              await new Promise<void>((end) => bank.time.timers.after(stepMs, end));
            });
        },
      },
      handlers: { begin: (ctx) => void ctx.start("work") },
    });
    const bank: Bank = await walledOff(["a", "b", "c"], {}, { job });
    await bank.time.sleep(20_000);
    await bank.time.settled(bank.node().get<typeof job>("job", "one").begin());
    await bank.start(["x"], taking);
    const oldCount = begun.length;
    await bank.until("the task goes on", () => begun.length > oldCount);
    assert.equal(begun.length - new Set(begun).size, repeatCount);
  });
}

test("a handover lets the rewind of a large table end", async () => {
  const room = defineFunction({
    state: { rows: crdt.table<string, number>() },
    handlers: {
      say({ state: { rows } }) {
        for (let left = 40; left > 0; left--) rows.set(rows.size, "x".repeat(10_000));
      },
    },
    queries: { size: (ctx) => ctx.state.rows.size },
  });
  const bank = await walledOff(["a"], {}, { room });
  const { time, node } = bank;
  const main = () => node().get<typeof room>("room", "main");
  for (let count = 0; count < 4; count++) await time.settled(main().say());
  await time.sleep(12_000);
  const past = { functionName: "room", key: "main", time: time.wallNow };
  await time.sleep(1_000);
  await time.settled(main().say());
  // The rewind is slowed down from the moment at which it has reserved the key.
  const { caller } = node().parts;
  const change = caller.change.bind(caller);
  caller.change = async (...call) => {
    const result = await change(...call);
    if (result === "written") await new Promise<void>((end) => time.timers.after(25_000, end));
    return result;
  };
  node()
    .bucket.rewind(past)
    .catch(() => undefined);
  await bank.start(["x"], taking);
  assert.equal(await time.settled(main().size()), 160);
});

for (const [old, isStop] of [
  [["a"], false],
  [["a"], true],
  [["a", "b", "c"], true],
] as const) {
  test(`${old.join()}: a ${isStop ? "stop" : "handover"} succeeds although its last answer is lost`, async () => {
    const bank = await walledOff(old);
    const { bucket } = bank;
    await bank.time.sleep(20_000);
    await bank.fund();
    // The old nodes lose the store from the write that closes the head until the new one serves.
    bucket.onChange = (_key, writer) => {
      if (!bank.head().isClosed) return;
      bucket.onChange = undefined;
      bucket.onRequest = ({ node }) => (node === "x" || bank.isReady("x") ? undefined : "fail");
      void bank.node(writer).parts.feature(bucketFeature)!.finish!();
    };
    bank.begin(["x"], isStop ? {} : taking);
    if (!isStop) await bank.time.sleep(40_000);
    await bank.stop(old);
    for (const id of old) assert.equal(bank.node(id).failure, undefined);
    assert.deepEqual([await bank.total("x"), bank.keysIn("prod/aside/")], [2 * money, []]);
  });
}

test("a node that would not run the deployed code gives up before it asks", async () => {
  const bank = await openBank();
  const code = defineFunction({
    state: { releases: crdt.counter() },
    handlers: { deploy: (ctx) => ctx.state.releases.add(1) },
  });
  await bank.start(["a"], { functions: { account, [codeFunction]: code } });
  await bank.time.settled(bank.node().get<typeof code>(codeFunction, "{code}history").deploy());
  await bank.time.sleep(12_000);
  bank.cluster.network.split(["a"], xyz);
  assert.match(await bank.refusal("x", taking), /--accept-deploys/);
  await bank.time.sleep(30_000);
  assert.ok(bank.isReady("a"));
});

test("the new node never shows its first instant as empty", async () => {
  const bank = await walledOff(["a"]);
  await bank.start(["x"], taking);
  const { oldestAt = 0, newestAt = 0, ...status } = bank.node("x").figures().bucket!;
  const facts = bucketFacts({ ...status, kept: { oldestAt, newestAt, ageMs: 0 } });
  assert.doesNotMatch(facts["newest instant"]!, / 0 KiB/);
});
