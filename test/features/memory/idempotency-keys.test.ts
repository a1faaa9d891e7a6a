/** Idempotency keys are remembered for a day, unless that would cost too much memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { dayBytesMax } from "../../../src/features/memory/idempotency-keys.ts";
import { shortenedKeysOf } from "../../../src/gateway/views/shortened-keys.ts";
import { Entity } from "../../../src/state/entity.ts";
import { bytesOfCall } from "../../../src/state/envelope/call-record.ts";
import { DedupeTable } from "../../../src/state/envelope/dedupe.ts";
import { dayName, idempotencyKeyMs } from "../../../src/state/envelope/day-records.ts";
import { okOutcome, outcomeBytes } from "../../../src/state/envelope/outcome.ts";
import { hybridTicksPerMs } from "../../../src/model/time.ts";
import { committedEntity } from "../../simulation/judges/committed-entity.ts";
import { openBank, prod } from "../bucket/bank.ts";

const minuteMs = 60_000;

const till = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    pay(ctx, resultLength: number) {
      ctx.state.count.add(1);
      return "x".repeat(resultLength);
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

async function open(ids = ["a"], bucket?: string) {
  const bank = await openBank({ partitionCount: 2 }, { till });
  await bank.start(ids, { bucket });
  const { time, node } = bank;
  const at = (key: string) => node().get<typeof till>("till", key);
  const pay = (idempotencyKey: string, { key = "t", resultLength = 0 } = {}) =>
    time.settled(at(key).with({ idempotencyKey }).pay(resultLength));
  return {
    ...bank,
    pay,
    /** Repeats a call, and returns whether it has run again. */
    runsAgain: async (...call: Parameters<typeof pay>): Promise<boolean> => {
      const count = () => time.settled(at(call[1]?.key ?? "t").count());
      const before = await count();
      await pay(...call);
      return (await count()) > before;
    },
    warnings: async () => (await time.settled(shortenedKeysOf(node()))).map(({ what }) => what),
  };
}

test("an idempotency key is remembered for a day, and then forgotten", async () => {
  const { time, pay, runsAgain, warnings } = await open();
  for (const key of ["first", "second"]) await pay(key);
  await time.sleep(idempotencyKeyMs - minuteMs);
  assert.equal(await runsAgain("first"), false);
  await time.sleep(10 * minuteMs);
  assert.deepEqual([await runsAgain("first"), await warnings()], [true, []]);
});

test("an owner that is short of memory gives up the day on all copies, but not the first minutes", async () => {
  const bank = await open(["a", "b", "c"]);
  const { time, cluster, node, pay, runsAgain, warnings } = bank;
  const asWebhook = () => {
    const behalf = { principal: "webhook:shop", repeatsForMs: 30 * minuteMs };
    const handle = node().get<typeof till>("till", "t", behalf);
    return time.settled(handle.with({ idempotencyKey: "hook" }).pay(0));
  };
  for (const id of ["old", "older"]) for (const key of ["t", "packed"]) await pay(id, { key });
  await time.sleep(15 * minuteMs);
  await pay("young");
  await asWebhook();
  cluster.life("c").platform.memory.used = 0.82;
  await time.sleep(minuteMs);
  await pay("during");
  assert.deepEqual([await runsAgain("young"), await runsAgain("during")], [false, false]);
  await time.sleep(15 * minuteMs);
  for (const each of cluster.running())
    for (const [key, count] of [
      ["t", 1],
      ["packed", 0],
    ] as const) {
      const { partitions } = each.parts;
      const entity = partitions
        .replica(partitions.partitionOf(`till/${key}`))!
        .glance(`till/${key}`)!;
      assert.equal(entity.dedupe.records(each.parts.clusterNow()).length, count);
      assert.equal(entity.dayBytes, 0);
    }
  assert.match((await warnings()).join(), /cut short .* short of memory/);
  cluster.life("c").platform.memory.used = 0.3;
  await time.sleep(minuteMs);
  for (const id of ["later", "latest"]) await pay(id);
  await time.sleep(15 * minuteMs);
  assert.deepEqual([await runsAgain("later"), await runsAgain("old")], [false, true]);
  bank.assertNoDefects();
});

test("a key with too many gives up its oldest, and they never count towards a refusal", async () => {
  const { time, cluster, node, pay, runsAgain, warnings } = await open();
  const large = { resultLength: dayBytesMax / 64 };
  for (let count = 0; count < 80; count++) {
    await pay(`job ${count}`, large);
    await time.sleep(minuteMs);
  }
  assert.ok(committedEntity(cluster.running(), "till/t")!.dayBytes <= dayBytesMax);
  assert.equal(node().parts.partitions.retryBytes, 0);
  await time.sleep(15 * minuteMs);
  for (let count = 40; count < 80; count++)
    assert.equal(await runsAgain(`job ${count}`, large), false);
  assert.equal(await runsAgain("job 0", large), true);
  assert.match((await warnings()).join(), /a key of till had too many/);
});

test("a save uploads the new calls of a key, and not all that it remembers", async () => {
  const bank = await open(["a"], prod);
  const { time, node, pay } = bank;
  for (let count = 0; count < 2_000; count++)
    await pay(node().parts.foundation.platform.ids.unique());
  await time.sleep(minuteMs);
  const uploaded = () => node().status().bucket!.uploadedBytes;
  const before = uploaded();
  await pay("last");
  await time.sleep(15_000);
  assert.ok(uploaded() - before < 10_000, `${uploaded() - before} bytes`);
  await bank.stop(["a"]);
  await bank.start(["a"], { bucket: prod });
  await time.sleep(15 * minuteMs);
  assert.equal(await bank.runsAgain("last"), false);
});

test("copies agree on a key that is used anew, whether or not they have dropped its old record", () => {
  const call = { number: 0, path: "", received: 0, settled: 0, digest: 0 };
  const record = (table: DedupeTable, key: string, at: number): void => {
    const outcome = okOutcome(Uint8Array.of(at));
    table.record({ ...call, caller: dayName(key), until: at + 10, outcome }, at * hybridTicksPerMs);
  };
  for (const keys of [["=a"], ["=a", "=b"]]) {
    const [swept, kept] = [new DedupeTable(), new DedupeTable()];
    for (const table of [swept, kept]) for (const key of keys) record(table, key, 1);
    swept.expire(50);
    for (const table of [swept, kept]) record(table, "=a", 60);
    assert.deepEqual(kept.records(50), swept.records(50));
  }
});

/** A key after one call with the idempotency key "job-17". Never rewrite this sample. */
test("a stored day record is recognized", () => {
  const image = Buffer.from(
    "BQCAuLeBt7ubAwHmuv7c+oKFBwEAAQdjL2NvdW50AQEBAAABAAEICj1qb2ItMTcAAAAAqLmL4LczwP3Qzrj38AEAAaCAuLeBt7ubAwAAAAAAAA==",
    "base64",
  );
  const { dedupe } = Entity.decode("till/t", image);
  assert.deepEqual(
    dedupe.dayRecords.map(({ caller }) => caller),
    [dayName("=job-17")],
  );
});

/** A key after a route has made such a call for the user "ann". Never rewrite this sample. */
test("the stored user of an idempotency key is recognized", () => {
  const image = Buffer.from(
    "BQCA+IXK6f+iAwH47qTbtJjYAQEAAQdjL2NvdW50AQEBAAABAAIICj1qb2ItMTcAAAAAjsO0prA0mbayudzl8A4AAQGA+IXK6f+iAwgKPWpvYi0xNwABQAAAjsO0prA0mbayudzl8A4ABKNhbm6A+IXK6f+iAwAAAAAAAA==",
    "base64",
  );
  const [, note] = Entity.decode("till/t", image).dedupe.dayRecords;
  const outcome = okOutcome(Uint8Array.from(Buffer.from("\xa3ann", "latin1")));
  assert.deepEqual([note!.caller, note!.path, note!.outcome], [dayName("=job-17"), "@", outcome]);
  assert.equal(bytesOfCall(note!), outcomeBytes(outcome), "a user takes no room from other calls");
});
