/** The bucket's times, when machines are suspended or their clocks are wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { dateOf } from "../../../src/features/bucket/format/dating.ts";
import { instantNameOf } from "../../../src/features/bucket/format/instant.ts";
import { openBank, prod } from "./bank.ts";

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;
const keepMs = 300_000;
const bucket = { url: prod, keepMs };
const a0 = { functionName: "account", key: "a0" };

const session = defineFunction({
  state: { visits: crdt.counter() },
  ttlMs: hourMs / 2,
  handlers: { visit: (ctx) => ctx.state.visits.add(1) },
  queries: { visits: (ctx) => ctx.state.visits.value },
});

async function running(ids = ["a"]) {
  const bank = await openBank({}, { session });
  const { time, cluster, node } = bank;
  await bank.start(ids, { bucket });
  return {
    ...bank,
    jump: (id: string, ms: number) => cluster.life(id).platform.jumpWallClock(ms),
    /** Writes a note, and returns a true time at which it is saved. */
    write: async (note: string): Promise<number> => {
      await time.settled(bank.get("a0").write(note));
      await time.sleep(15_000);
      return Math.floor(time.wallNow);
    },
    noteAt: async (at: number, callerNow?: number): Promise<unknown> =>
      (await time.settled(node().bucket.stateAt({ ...a0, time: at, callerNow }))).entry?.state[
        "note"
      ],
    suspend: async (sleepers: readonly string[], meanwhile: () => Promise<unknown>) => {
      for (const id of sleepers) cluster.life(id).platform.sleep();
      await meanwhile();
      for (const id of sleepers) cluster.life(id).platform.wake();
    },
  };
}

/** Returns the times of the instants that a refusal offers. */
async function offeredBy(answer: Promise<unknown>, why: RegExp): Promise<number[]> {
  const message = await answer.then(String, String);
  assert.match(message, why);
  return message
    .match(/\d{4}-\S+Z/g)!
    .slice(1)
    .map(Date.parse);
}

for (const [ids, sleepers, sleepMs] of [
  [["a"], ["a"], hourMs],
  [["a", "b", "c"], ["a", "b", "c"], hourMs],
  [["a", "b"], ["a"], 25_000],
] as const) {
  test(`times are true after a suspension of ${sleepers.length} of ${ids.length} nodes`, async () => {
    const { time, node, write, noteAt, suspend } = await running([...ids]);
    const before = await write("before");
    await suspend(sleepers, () => time.sleep(sleepMs));
    await time.sleep(15_000);
    const good = await write("good");
    const bad = await write("bad");
    assert.deepEqual([await noteAt(before), await noteAt(good, bad)], ["before", "good"]);
    const { newestAt = 0 } = node().figures().bucket!;
    assert.ok(good < newestAt && newestAt <= bad);
  });
}

test("a key that has outlived a suspension has not expired in an instant, nor in a copy", async () => {
  const { time, node, write, suspend, start } = await running();
  await time.settled(node().get<typeof session>("session", "s").visit());
  await suspend(["a"], () => time.sleep(hourMs));
  const wanted = { functionName: "session", key: "s", time: await write("later") };
  const { at, entry } = await time.settled(node().bucket.stateAt(wanted));
  assert.deepEqual(entry?.state, { visits: 1 });
  await start(["x"], { bucket: "s3://simulated/trial", from: { url: prod, at: new Date(at) } });
  assert.equal(await time.settled(node("x").get<typeof session>("session", "s").visits()), 1);
  assert.equal(node("x").figures().heldAt, at);
});

test("one wrong clock of two or three dates nothing", async () => {
  for (const ids of [
    ["a", "b"],
    ["a", "b", "c"],
  ]) {
    const { write, noteAt, jump } = await running(ids);
    for (const id of ids) {
      for (const ms of [yearMs, -yearMs]) {
        jump(id, ms);
        const good = await write(`${id} ${ms}`);
        await write("bad");
        assert.equal(await noteAt(good), `${id} ${ms}`);
        jump(id, -ms);
      }
    }
  }
});

test("a time that the clock showed twice is refused with both instants", async () => {
  const { time, write, noteAt, jump } = await running();
  const early = await write("early");
  await write("next");
  await time.sleep(15_000);
  const twice = await write("first");
  await write("between");
  await write("last");
  jump("a", -54_321);
  await write("second");
  await time.sleep(60_000);
  const late = (await write("late")) - 54_321;
  const offered = await offeredBy(noteAt(twice), /clock was set back/);
  const notes = [];
  for (const at of [early, ...offered, late]) notes.push(await noteAt(at));
  assert.deepEqual(notes, ["early", "first", "second", "late"]);
});

test("a caller whose clock differs from the cluster's is offered the instant that it means", async () => {
  for (const ms of [hourMs, -hourMs, 20_500, -20_500]) {
    const { write, noteAt, jump } = await running();
    await write("old");
    jump("a", ms);
    await write("older than good");
    const good = await write("good");
    const now = await write("bad");
    const [meant] = await offeredBy(noteAt(good, now), /clock is \d+ s \D+ yours/);
    assert.equal(await noteAt(meant!, now), "good");
  }
});

for (const ms of [yearMs, -yearMs]) {
  test(`starts with a clock far ${ms > 0 ? "ahead" : "behind"} cost no history, and leave later times true`, async () => {
    const bank = await running();
    const { time, node, write, noteAt } = bank;
    await write("before");
    const before = node().figures().bucket!.newestAt!;
    await bank.stop(["a"]);
    let during = 0;
    for (const id of ["b", "c"]) {
      bank.begin([id], { bucket });
      bank.jump(id, ms);
      await bank.until("it starts", () => bank.isReady(id));
      during = await write("during");
      await bank.stop([id]);
    }
    await time.sleep(5_000);
    await bank.start(["d"], { bucket });
    const good = await write("good");
    await write("bad");
    assert.equal(await noteAt(good), "good");
    await assert.rejects(noteAt(during), /clock/);
    await time.settled(node().bucket.rewind({ ...a0, time: before }));
    assert.equal(await time.settled(bank.get("a0").note()), "before");

    for (let count = 0; count < 50; count++) await write(String(count));
    const { oldestAt = 0 } = node().figures().bucket!;
    assert.ok(good < oldestAt && oldestAt <= time.wallNow - keepMs);
    assert.ok(await noteAt(oldestAt));
  });
}

test("a leap of the clock counts for the sweep only once it has lasted", async () => {
  const { time, write, noteAt, jump } = await running();
  const first = await write("first");
  await write("second");
  jump("a", yearMs);
  await time.sleep(keepMs);
  assert.equal(await noteAt(first), "first");
  await time.sleep(keepMs);
  await assert.rejects(noteAt(first), { code: "not_found" });
});

test("a node that was replaced while its machine slept does not answer the call that wakes it", async () => {
  const bank = await running();
  await bank.write("old");
  await bank.suspend(["a"], () => bank.start(["x"]));
  const answer = bank
    .get("a0", "a")
    .write("lost")
    .then(
      () => "answered",
      () => "refused",
    );
  assert.equal(await bank.time.settled(answer), "refused");
});

test("the stored name of an instant in a later era tells its date", () => {
  const key =
    "instants/8232770799999-g2-n9-e1767229200000-s3600000-2026-01-01T000000.000Z-x.json.gz";
  assert.equal(dateOf(instantNameOf(key)!), Date.UTC(2026, 0, 1));
});

test("a coordinator's wrong clock makes no object look old", async () => {
  const ids = ["a", "b", "c"];
  const { time, node, write, jump, keysIn } = await running(ids);
  await time.sleep(30_000);
  for (const note of ["one", "two"]) await write(note);
  const before = keysIn("prod/data/");
  jump(
    ids.find((id) => node(id).parts.partitions.isPrimary(0))!,
    yearMs,
  );
  await time.sleep(30_000);
  assert.deepEqual(keysIn("prod/data/"), before);
});
