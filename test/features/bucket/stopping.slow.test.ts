/** Nodes get a signal, and may be killed before they have finished. No answered call is lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { shutDownRequest } from "../../../src/features/bucket/requests.ts";
import { pause } from "../../../src/platform/pause.ts";
import { money, names, openBank, prod, type Bank } from "./bank.ts";

const abc = ["a", "b", "c"];
const hourly = { bucket: { url: prod, everyMs: 3_600_000 } };

const desk = defineFunction({
  deadlineMs: 60_000,
  state: { unused: crdt.counter() },
  tasks: { think: (task) => task.step("model", () => new Promise<null>(() => undefined)) },
  handlers: {
    ask: (ctx) => void ctx.start("think", undefined),
    wait: (ctx, ms: number) => ctx.sleep(ms),
  },
});

/** A bank whose money is not saved yet. */
async function unsaved(ids: readonly string[], options: Parameters<typeof openBank>[0] = {}) {
  const bank = await openBank(options, { desk });
  await bank.start(ids, hourly);
  await bank.time.sleep(25_000);
  await bank.fund();
  return bank;
}

const deskOf = (bank: Bank, key: string) => bank.node().get<typeof desk>("desk", key);

/** Pays in through each node until a call fails there. */
function payers(bank: Bank, ids: readonly string[]) {
  const paid = { count: 0, failedCount: 0 };
  const pay = async (id: string, name: string): Promise<void> => {
    const account = bank.get(name, id);
    for (;;) {
      await account.deposit(1);
      paid.count += 1;
      await pause(bank.time.timers, 50);
    }
  };
  for (const id of ids)
    for (const name of names.slice(0, 4)) pay(id, name).catch(() => (paid.failedCount += 1));
  return paid;
}

for (const [ids, gapMs] of [
  [["a"], 0],
  [abc, 0],
  [abc, 20],
  [abc, 1_500],
] as const) {
  test(`${ids.join()} are killed 5 s after signals ${gapMs} ms apart, and lose no answered call`, async () => {
    const bank = await unsaved(ids);
    const { time, cluster } = bank;
    for (const name of names) {
      await time.settled(deskOf(bank, name).ask());
      deskOf(bank, `slow-${name}`)
        .with({ timeoutMs: 60_000 })
        .wait(25_000)
        .catch(() => undefined);
    }
    const paid = payers(bank, ids);
    await time.sleep(200);
    for (const [at, id] of ids.entries()) {
      time.timers.after(at * gapMs, () => void cluster.leave(id));
      time.timers.after(at * gapMs + 5_000, () => cluster.crash(id));
    }
    await time.sleep(2 * gapMs + 1_000);
    const { count } = paid;
    await time.sleep(4_100);
    assert.ok(paid.count > count, "calls go on");
    const killedAt = time.now;
    await bank.start(["x"]);
    if (gapMs < 1_000) assert.ok(time.now - killedAt < 15_000, `${time.now - killedAt} ms`);
    const extra = (await bank.total()) - money - paid.count;
    assert.ok(extra >= 0 && extra <= 4 * ids.length, `${extra} more than was answered`);
    assert.deepEqual([bank.head().isStopping, bank.keysIn("prod/aside/")], [undefined, []]);
    bank.assertNoDefects();
  });
}

test("a node that is slow to stop is not taken over by one that waits for it", async () => {
  const bank = await unsaved(["a"]);
  bank.cluster.network.split(["a"], ["x"]);
  bank.begin(["x"]);
  await bank.time.settled(deskOf(bank, "one").ask());
  await bank.time.sleep(1_000);
  await bank.stop(["a"]);
  assert.equal(bank.node("a").failure, undefined);
});

test("a stopping node acknowledges nothing while its store is down", async () => {
  for (const comesBack of [true, false]) {
    const bank = await unsaved(["a"]);
    const { time, bucket, cluster } = bank;
    const call = deskOf(bank, "one").with({ timeoutMs: 60_000 }).wait(1_000);
    let outcome = "open";
    call.then(
      () => (outcome = "ok"),
      () => (outcome = "failed"),
    );
    bucket.isDown = true;
    const left = cluster.leave("a");
    await time.sleep(10_000);
    assert.equal(outcome, "open");
    bucket.isDown = !comesBack;
    await time.settled(left);
    assert.equal(outcome, comesBack ? "ok" : "failed");
  }
});

test("a rolling restart refuses no call, even if the store is down", async () => {
  const bank = await unsaved(abc);
  bank.bucket.isDown = true;
  const paid = payers(bank, ["c"]);
  for (const id of ["a", "b"]) {
    await bank.stop([id]);
    await bank.start([id], { join: abc });
    await bank.time.sleep(5_000);
  }
  assert.equal(paid.failedCount, 0);
});

for (const gapMs of [0, 2, 30, 300, 2_000, 20_000]) {
  test(`nodes with data folders that stop ${gapMs} ms apart save the last instant`, async () => {
    const ids = gapMs === 300 ? [...abc, "d", "e"] : abc;
    const bank = await unsaved(ids, { hasDisks: true, seed: gapMs + 1 });
    const { time, cluster } = bank;
    const paid = payers(bank, ids);
    const leave = (id: string, at: number) =>
      pause(time.timers, at * gapMs).then(() => cluster.leave(id));
    await time.settled(Promise.all(ids.map(leave)));
    assert.deepEqual(
      [bank.head().isClosed, bank.keysIn("prod/aside/")],
      [true, []],
      bank.logs.join("\n"),
    );
    await bank.start(["x"], { from: prod });
    assert.ok((await bank.total()) >= money + paid.count);
    bank.assertNoDefects();
  });
}

for (const lost of ["prod/head.json", "prod/instants/", "prod/"]) {
  test(`a stop saves a cluster whose ${lost} was deleted`, async () => {
    const bank = await unsaved(["old"]);
    await bank.stop(["old"]);
    await bank.start(["a"]);
    await bank.time.sleep(15_000);
    for (const key of bank.keysIn(lost)) bank.bucket.objects.delete(key);
    const instants: unknown[] = [];
    bank.bucket.onChange = (key) => {
      if (key === "prod/head.json") instants.push(bank.head().instant);
    };
    await bank.stop(["a"]);
    await bank.start(["x"]);
    assert.deepEqual([await bank.total(), bank.head().generation], [money, 3]);
    assert.ok(!instants.includes(undefined), "the prefix never passes for empty");
  });
}

test("a cluster that is shut down saves, refuses calls, and leaves the bucket alone", async () => {
  const bank = await unsaved(abc);
  const { time } = bank;
  await time.settled(deskOf(bank, "one").ask());
  const paid = payers(bank, abc);
  const { requests } = bank.node().parts;
  for (const id of abc)
    await time.settled(requests.ask(id, shutDownRequest, null, { timeoutMs: 1_000 }));
  await bank.until("the head is closed", () => bank.head().isClosed, 3_000);
  const users = new Set<string>();
  bank.bucket.onRequest = ({ node, method }) => {
    if (method !== "get") users.add(node);
  };
  await bank.start(["x"]);
  await time.sleep(60_000);
  assert.deepEqual([await bank.total("x"), paid.failedCount], [money + paid.count, 12]);
  const signalledAt = time.now;
  for (const id of abc) await bank.stop([id]);
  assert.ok(time.now - signalledAt < 2_000);
  assert.deepEqual([[...users], abc.flatMap((id) => bank.node(id).failure ?? [])], [["x"], []]);
});
