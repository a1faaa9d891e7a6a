/** Nodes that have lost their majority go on saving, aside, and say so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { chainLimits } from "../../../src/features/bucket/saving/next-instant.ts";
import { savedAsideOf } from "../../../src/gateway/views/bucket.ts";
import { money, names, openBank } from "./bank.ts";

const abc = ["a", "b", "c"];

const tally = defineFunction({
  whenSplit: "serve",
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

async function funded(ids: readonly string[]) {
  const bank = await openBank({}, { tally });
  const { time } = bank;
  await bank.start(ids);
  await time.sleep(15_000);
  await bank.fund();
  await time.sleep(25_000);
  const tallies = (id: string, keys = names) =>
    keys.map((key) => bank.node(id).get<typeof tally>("tally", key));
  const count = async (id: string): Promise<number> => {
    const counts = await time.settled(Promise.all(tallies(id).map((one) => one.count())));
    return counts.reduce((a, b) => a + b);
  };
  return {
    ...bank,
    count,
    /** Adds one to each key, and returns how many calls were answered. */
    async add(id: string, keys = names): Promise<number> {
      const calls = tallies(id, keys).map((one) => one.add());
      const ends = await time.settled(Promise.allSettled(calls));
      return ends.filter(({ status }) => status === "fulfilled").length;
    },
    problem: (id: string) => bank.node(id).figures().bucket!.problem,
    /** Starts the copy that a message advises, and returns its money and its count. */
    async follow(advice = ""): Promise<readonly number[]> {
      const [, from] = /--from (\S+)/.exec(advice) ?? assert.fail(bank.logs.join("\n"));
      await bank.start(["copy"], { bucket: "s3://simulated/next", from });
      bank.assertNoDefects();
      return [await bank.total("copy"), await count("copy")];
    },
  };
}

const forced = { bucket: { url: "s3://simulated/prod", force: true } };

for (const ids of [["a", "b"], abc]) {
  for (const survivor of ids) {
    test(`${survivor} alone of ${ids.join()} saves aside, which a later start loads, or is refused for`, async () => {
      const bank = await funded(ids);
      let count = await bank.add(survivor);
      bank.kill(ids.filter((id) => id !== survivor));
      await bank.start(["new"]);
      for (let round = 0; round < 3; round++) {
        count += await bank.add(survivor);
        await bank.time.sleep(12_000);
      }
      assert.equal(count, 4 * names.length);
      assert.match(bank.problem("new")!, /lost its majority.*--from/);
      bank.kill([survivor, "new"]);
      if (ids.length > 2) {
        const refusal = await bank.refusal("early");
        assert.match(refusal, /lacks the newer state.*--bucket-force/);
        assert.deepEqual(await bank.follow(refusal), [money, count]);
      }
      await bank.start(["x"], ids.length > 2 ? forced : {});
      await bank.time.sleep(1_000);
      const [listed] = await bank.time.settled(savedAsideOf(bank.node("x")));
      if (ids.length === 2) {
        assert.match(listed!.what, /went on from it/);
        assert.doesNotMatch(bank.logs.join(), /starts without/);
        count += await bank.add("x", ["a0"]);
        await bank.stop(["x"]);
        for (const key of bank.keysIn("prod/aside/"))
          if (key.includes("/data/")) bank.bucket.objects.delete(key);
        await bank.start(["y"]);
        assert.deepEqual([await bank.total(), await bank.count("y")], [money, count]);
        return;
      }
      assert.match(listed!.advice!, /--from s3:\/\/simulated\/prod\/aside\//);
      assert.deepEqual([await bank.total("x"), await bank.count("x")], [money, 0]);
      bank.kill(["x"]);
      await bank.start(["y"]);
    });
  }
}

test("survivors that stop save aside at once, and fail with the way to it", async () => {
  const bank = await funded(abc);
  bank.kill(["b", "c"]);
  await bank.start(["new"]);
  const count = await bank.add("a");
  const signalledAt = bank.time.now;
  await bank.stop(["a", "new"]);
  assert.ok(bank.time.now - signalledAt < 3_000);
  assert.deepEqual(await bank.follow(bank.node("a").failure!.message), [money, count]);
});

test("a survivor that cannot hand over to its replacement answers only what is saved", async () => {
  const bank = await funded(abc);
  bank.kill(["b", "c"]);
  await bank.start(["new"]);
  void bank.cluster.leave("a");
  await bank.time.sleep(2_000);
  assert.equal(await bank.add("a"), names.length);
  const problem = bank.problem("a");
  bank.kill(["a"]);
  assert.deepEqual(await bank.follow(problem), [money, names.length]);
});

test("forgetting the lost nodes brings saving back, and removes what was saved aside", async () => {
  const bank = await funded(abc);
  bank.kill(["a", "b"]);
  await bank.start(["d", "e"]);
  const count = await bank.add("c");
  await bank.time.sleep(40_000);
  assert.notDeepEqual(bank.keysIn("prod/aside/"), []);
  for (const id of ["a", "b"]) bank.node("d").forget(id);
  await bank.time.sleep(25_000);
  assert.deepEqual([bank.problem("d"), bank.keysIn("prod/aside/")], [undefined, []]);
  bank.kill(["c", "d", "e"]);
  await bank.start(["x"]);
  assert.deepEqual([await bank.total(), await bank.count("x")], [money, count]);
});

test("partitions without a surviving copy are taken from the last instant", async (t) => {
  const limits = { ...chainLimits };
  t.after(() => Object.assign(chainLimits, limits));
  const bank = await funded([...abc, "d", "e"]);
  chainLimits.checkpointEvery = 2;
  bank.kill(["b", "c", "d", "e"]);
  let count = 0;
  for (let round = 0; round < 3; round++) {
    count += await bank.add("a");
    await bank.time.sleep(12_000);
  }
  assert.ok(count > 0 && count < 3 * names.length, `${count} answers`);
  for (const key of bank.keysIn("prod/data/")) bank.bucket.objects.delete(key);
  assert.deepEqual(await bank.follow(bank.problem("a")), [money, count]);
});

test("saving aside uploads only changes, and its objects do not pile up", async () => {
  const bank = await funded(["a", "b"]);
  bank.kill(["b"]);
  let count = await bank.add("a");
  await bank.add(
    "a",
    Array.from({ length: 400 }, (_, at) => `other-${at}`),
  );
  await bank.time.sleep(30_000);
  const before = bank.keysIn("prod/aside/");
  await bank.time.sleep(60_000);
  assert.deepEqual(bank.keysIn("prod/aside/"), before);
  const sizes: number[] = [];
  bank.bucket.onChange = (key) => {
    if (key.includes("/data/")) sizes.push(bank.bucket.objects.get(key)?.length ?? 0);
  };
  for (let round = 0; round < 40; round++) {
    count += await bank.add("a", ["a0"]);
    await bank.time.sleep(60_000);
  }
  assert.ok(Math.max(...sizes) < 600, sizes.join());
  assert.ok(bank.keysIn("prod/aside/").filter((key) => key.includes("/instants/")).length < 25);
  assert.deepEqual(await bank.follow(bank.problem("a")), [money, count]);
});

test("a minority that is cut off leaves the cluster's instants alone, even when it stops", async () => {
  const bank = await funded(abc);
  const id = abc.find((each) => bank.node(each).parts.partitions.isPrimary(0))!;
  const others = abc.filter((each) => each !== id);
  bank.cluster.network.split([id], others);
  await bank.time.sleep(20_000);
  const count = await bank.add(id);
  await bank.stop([id]);
  assert.equal(bank.head().isClosed, false);
  bank.kill(others);
  await bank.start(["x"], forced);
  assert.equal(await bank.count("x"), 0);
  assert.deepEqual(await bank.follow(bank.node(id).failure!.message), [money, count]);
});

test("a minority whose cluster was taken over saves aside before it stops", async () => {
  const bank = await funded(abc);
  const { cluster, bucket } = bank;
  cluster.network.split(["c"], ["x"]);
  bucket.onRequest = ({ node }) => (node === "c" ? "fail" : undefined);
  bank.kill(["a", "b"]);
  await bank.start(["x"]);
  assert.equal(await bank.add("c"), names.length);
  bucket.onRequest = undefined;
  await bank.until("c stops", () => cluster.life("c").state === "fatal");
  assert.deepEqual(await bank.follow(cluster.life("c").problem!.message), [money, names.length]);
});

test("a start chooses neither half of an even split", async () => {
  const bank = await funded(["a", "b"]);
  bank.cluster.network.split(["a"], ["b"]);
  await bank.time.sleep(20_000);
  for (const id of ["a", "b"]) assert.equal(await bank.add(id), names.length);
  await bank.time.sleep(30_000);
  bank.kill(["a", "b"]);
  assert.match(await bank.refusal("early"), /--from \S+aside\S+ .* or --from \S+aside/);
  await bank.start(["x"], forced);
  assert.equal(await bank.count("x"), 0);
});

test("a survivor that was forgotten does not replace what the cluster saved since", async () => {
  const bank = await funded(["a", "b"]);
  bank.bucket.onRequest = ({ node }) => (node === "b" ? "fail" : undefined);
  bank.cluster.network.split(["a"], ["b"]);
  await bank.time.sleep(40_000);
  bank.node("a").forget("b");
  await bank.time.sleep(5_000);
  await bank.add("b", ["a0"]);
  const count = await bank.add("a");
  await bank.stop(["a"]);
  bank.bucket.onRequest = undefined;
  await bank.time.sleep(60_000);
  bank.kill(["b"]);
  await bank.start(["x"]);
  assert.equal(await bank.count("x"), count);
});

/** A cluster of two that has lost the node that joined it. */
async function halved() {
  const bank = await funded(["a"]);
  await bank.start(["b"]);
  await bank.time.sleep(5_000);
  await bank.fund();
  bank.kill(["b"]);
  return bank;
}

for (const ids of [["c"], ["c", "d"]]) {
  test(`replacements (${ids.join()}) that outlive all owners stop, and a restart has everything`, async () => {
    const bank = await halved();
    const lostAt = bank.time.now;
    const count = await bank.add("a");
    await bank.time.sleep(12_000);
    for (const id of ids) await bank.start([id]);
    void bank.cluster.leave("a");
    await bank.time.sleep(5_000);
    bank.kill(["a"]);
    await bank.until("none is ready", () => !ids.some(bank.isReady), 15_000);
    const { lagMs, problem } = bank.node("c").figures().bucket!;
    assert.match(problem!, /all calls fail/);
    assert.ok(lagMs >= bank.time.now - lostAt);
    await bank.until("all stop", () => ids.every((id) => bank.cluster.life(id).state === "fatal"));
    assert.match(bank.cluster.life("c").problem!.message, /start it again/);
    assert.doesNotMatch(bank.logs.join(), /caught up/);
    await bank.start(["x"]);
    assert.deepEqual([await bank.total(), await bank.count("x")], [2 * money, count]);
    bank.assertNoDefects();
  });
}

test("a replacement does not stop before it has saved what only it holds", async () => {
  const bank = await halved();
  bank.bucket.onRequest = ({ node }) => (node === "a" ? "fail" : undefined);
  await bank.start(["c"]);
  await bank.time.sleep(10_000);
  bank.kill(["a"]);
  bank.bucket.onRequest = ({ key }) => (key.includes("/data/") ? "fail" : undefined);
  await bank.time.sleep(200_000);
  assert.equal(bank.cluster.life("c").state, "up");
  bank.bucket.onRequest = undefined;
  await bank.until("c stops", () => bank.cluster.life("c").state === "fatal");
  assert.deepEqual(await bank.follow(bank.cluster.life("c").problem!.message), [2 * money, 0]);
});

test("a replacement that is only cut off waits, and is ready again afterwards", async () => {
  const bank = await halved();
  await bank.start(["c"]);
  bank.cluster.network.split(["a"], ["c"]);
  await bank.time.sleep(150_000);
  assert.deepEqual([bank.isReady("a"), bank.isReady("c")], [true, false]);
  bank.cluster.network.heal();
  await bank.until("c is ready", () => bank.isReady("c"));
});

test("a start says if it is empty, or follows a crash", async () => {
  const bank = await funded(["a"]);
  await bank.stop(["a"]);
  await bank.start(["b"]);
  bank.kill(["b"]);
  await bank.start(["c"]);
  assert.deepEqual(bank.logs.join().match(/starts empty|may be lost/g), [
    "starts empty",
    "may be lost",
  ]);
});

test("a replacement that stops while it is stranded says that changes are not saved", async () => {
  const bank = await funded(abc);
  bank.kill(["b", "c"]);
  await bank.start(["x", "y"], { join: ["a"], createWith: 1 });
  await bank.add("a");
  bank.kill(["a"]);
  await bank.until("they are stranded", () => !bank.isReady("x"));
  await bank.stop(["x"]);
  assert.match(bank.node("x").failure?.message ?? "", /changes since .* could not be saved/);
});

test("a node that stops just after it has found the owners again reports no lost changes", async () => {
  const bank = await halved();
  await bank.start(["c"]);
  bank.cluster.network.split(["a"], ["c"]);
  await bank.until("c is stranded", () => !bank.isReady("c"));
  await bank.time.sleep(20_000);
  bank.cluster.network.heal();
  const { members } = bank.node("c").parts.cluster;
  await bank.time.run({ condition: () => members.get("a")?.status === "alive" });
  assert.equal(bank.isReady("c"), false, "c has not heard from the coordinator yet");
  await bank.stop(["c"]);
  assert.equal(bank.node("c").failure?.message, undefined);
});
