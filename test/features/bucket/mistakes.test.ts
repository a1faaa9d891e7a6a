/** Operators' mistakes with a bucket, none of which may pass in silence. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal } from "../../../src/entry/main.ts";
import { money, openBank, prod } from "./bank.ts";

const trial = "s3://simulated/trial";

async function funded(...options: Parameters<typeof openBank>) {
  const bank = await openBank(...options);
  await bank.start(["a"]);
  await bank.fund();
  await bank.time.sleep(15_000);
  return bank;
}

test("both sides say at once that a node lacks the bucket, and so does the last that has it", async () => {
  const bank = await funded();
  await bank.start(["b"], { bucket: undefined, join: ["a"] });
  await bank.time.sleep(3_000);
  assert.match(bank.logs.join("\n"), /nothing is saved to \S+ until this node has that --bucket/);
  assert.match(bank.node("a").figures().bucket!.problem!, /is missing on b$/);
  bank.logs.length = 0;
  await bank.stop(["a"]);
  assert.match(bank.logs.join("\n"), /nothing has been saved .* is missing on b/);
});

test("a copy is refused a prefix or a data folder that holds anything but that copy", async () => {
  const bank = await funded({ hasDisks: true });
  const from = { url: prod, at: new Date(bank.node().parts.clusterNow()) };
  await bank.fund();
  await bank.stop(["a"]);
  for (const bucket of [trial, undefined])
    assert.match(await bank.refusal("a", { bucket, from }), /data folder holds a cluster/);
  await bank.start(["x"], { bucket: trial, from });
  await bank.stop(["x"]);
  const later = { url: prod, at: new Date(Number(from.at) + 1_000) };
  assert.match(await bank.refusal("y", { bucket: trial, from: later }), /a copy of another time/);
  assert.match(
    await bank.refusal("z", { bucket: prod, from: trial }),
    /prod holds another cluster/,
  );
  await bank.start(["x"], { bucket: trial, from });
  assert.equal(await bank.total("x"), money);
});

test("a suspended node that was replaced runs no timer when it wakes", async () => {
  let chargeCount = 0;
  const order = defineFunction({
    state: { unused: crdt.counter() },
    handlers: {
      place: (ctx) => ctx.schedule("charge", { inMs: 30_000 }),
      charge: internal(() => void (chargeCount += 1)),
    },
  });
  const bank = await funded({}, { order });
  const { cluster, time } = bank;
  await time.settled(bank.node().get<typeof order>("order", "one").place());
  await time.sleep(15_000);
  cluster.pause("a");
  await bank.start(["x"]);
  await time.sleep(5_000);
  cluster.resume("a");
  await bank.until("a stops", () => cluster.life("a").state === "fatal");
  assert.equal(chargeCount, 1);
});

test("objects that someone deletes are replaced within an hour, and before the cluster stops", async () => {
  for (const isStopped of [false, true]) {
    const bank = await funded();
    for (const key of bank.keysIn("prod/data/")) bank.bucket.objects.delete(key);
    if (isStopped) await bank.stop(["a"]);
    else await bank.time.sleep(3_620_000).then(() => bank.kill(["a"]));
    assert.match(bank.logs.join("\n"), /has vanished: saving its keys again/);
    await bank.start(["x"]);
    assert.equal(await bank.total(), money);
  }
});

test("a time is refused while it is unclear, because instants were dated by a clock that was ahead", async () => {
  const bank = await funded();
  await bank.stop(["a"]);
  const { objects } = bank.bucket;
  const newest = bank.head().instant!;
  const [, left = "", rest = ""] = /^instants\/(\d+)(.*)$/.exec(newest)!;
  objects.set(`prod/instants/${Number(left) - 3_600_000}${rest}`, objects.get(`prod/${newest}`)!);
  const at = new Date(10 ** 13 - Number(left));
  const refusal = await bank.refusal("x", { bucket: trial, from: { url: prod, at } });
  const [, named = ""] = /clock was ahead.* up to (\S+): /.exec(refusal) ?? assert.fail(refusal);
  await bank.start(["y"], { bucket: trial, from: { url: prod, at: named } });
  assert.equal(await bank.total(), money);
});

for (const [everyMs, isBusy] of [
  [3_600_000, false],
  [1_000, true],
  [10_000, true],
] as const) {
  test(`an emptied prefix is filled again at once, with a save every ${everyMs} ms`, async () => {
    const bank = await openBank();
    await bank.start(["a"], { bucket: { url: prod, everyMs } });
    await bank.fund();
    await bank.time.sleep(15_000);
    bank.bucket.objects.clear();
    if (isBusy) await bank.time.settled(bank.get("a0").write("later"));
    await bank.time.sleep(13_000);
    bank.kill(["a"]);
    assert.match(bank.logs.join("\n"), /the head of \S+ has vanished/);
    await bank.start(["x"]);
    assert.equal(await bank.total(), money);
  });
}
