/** Events that were on their way when their source, relay or recipient was lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loseRelayAnswers, setUpRooms } from "./rooms.ts";
import { recoveries } from "./site.ts";

test("events, from the bucket: those that waited in a feed are delivered, unless they may have been", async () => {
  const site = await setUpRooms(true, 16);
  const [caughtUp, stillStuck] = site.keysOf("ledger", false) as [string, string];
  const ledgers = [caughtUp, stillStuck, site.keysOf("ledger", true)[0]!];
  const shop = site.room(site.keysOf("room", true)[0]!);
  for (const key of ledgers) site.stuck.add(key);
  await site.all(ledgers.map((to) => shop.sell({ to, count: to === caughtUp ? 600 : 50 })));
  await site.saveForTheLastTime();
  for (const key of ledgers) if (key !== stillStuck) site.stuck.delete(key);
  await site.all([]);
  assert.deepEqual(await site.counts("ledger", [caughtUp]), [600]);
  site.lose();
  const said = await site.bringBack();
  site.stuck.clear();
  await site.all([shop.sell({ to: caughtUp, count: 1 })]);
  await site.rest();
  assert.deepEqual(await site.counts("ledger", ledgers), [601, 50, 0]);
  const failed = site.failed();
  assert.deepEqual(
    new Set(failed.map(({ target }) => target)),
    new Set([`ledger/${caughtUp}`, `ledger/${ledgers[2]!}`]),
  );
  assert.ok(failed.length > 512);
  assert.match(said, new RegExp(`${failed.length} sends may have arrived already`));
  site.assertNoDefects();
});

test("events, from the bucket: those behind a cursor are delivered or kept as failed, each once", async () => {
  const site = await setUpRooms(true);
  // So many stuck keys fill the window, which stops the cursor.
  const [kept, lost] = [site.keysOf("ledger", false).slice(0, 40), site.keysOf("ledger", true)[0]!];
  const shop = site.room(site.keysOf("room", true)[0]!);
  for (const key of kept) site.stuck.add(key);
  await site.all([...kept, lost].map((to) => shop.sell({ to, count: 2 })));
  await site.saveForTheLastTime();
  assert.deepEqual(await site.counts("ledger", [lost]), [0]);
  site.stuck.clear();
  await site.all([]);
  site.lose();
  await site.bringBack();
  await site.rest();
  assert.deepEqual(new Set(await site.counts("ledger", kept)), new Set([2]));
  const targets = site.failed().map(({ target }) => target);
  assert.ok(targets.includes(`ledger/${kept.at(-1)}`) && targets.includes(`ledger/${lost}`));
  site.assertNoDefects();
});

test("events, from the bucket: no surviving follower hears one twice from a loaded relay", async () => {
  const site = await setUpRooms(true);
  const fans = site.keysOf("fan", false).slice(0, 16);
  const rooms = [true, false].map((isLost) => site.keysOf("room", isLost)[0]!);
  await site.all(rooms.flatMap((room) => fans.map((key) => site.fan(key).join(room))));
  for (const room of rooms) assert.ok(site.relayFates(room).includes(true));
  for (const key of fans) site.stuck.add(key);
  await site.all(rooms.map((room) => site.room(room).say(8)));
  await site.saveForTheLastTime();
  site.stuck.clear();
  await site.all([]);
  site.lose();
  await site.bringBack();
  await site.rest();
  assert.deepEqual(new Set(await site.counts("fan", fans)), new Set([16]));
  assert.ok(site.failed().length > 0);
  site.assertNoDefects();
});

for (const { way, hasBucket } of recoveries)
  test(`events, ${way}: those that wait for a lost key arrive, and the loss of others is reported`, async () => {
    const site = await setUpRooms(hasBucket);
    const to = site.keysOf("ledger", true)[0]!;
    const [lost, kept] = [true, false].map((isLost) => site.room(site.keysOf("room", isLost)[0]!));
    await site.saveForTheLastTime();
    await site.all([lost!.sell({ to, count: 1 })]);
    site.lose();
    await site.untilDead("d");
    await site.all([kept!.sell({ to, count: 10 })]);
    assert.match(await site.bringBack(), /Events that were on their way .* may be lost/);
    await site.rest();
    assert.deepEqual(await site.counts("ledger", [to]), [10]);
    site.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`events, ${way}: one that a lost relay may have passed on is kept as failed, not heard twice`, async (t) => {
    const site = await setUpRooms(hasBucket, 16);
    const room = site.untouched("room")[0]!;
    const fans = site.untouched("fan").slice(0, 24);
    await site.all(fans.map((key) => site.fan(key).join(room)));
    await site.saveForTheLastTime();
    const answers = loseRelayAnswers(t);
    await site.all([site.room(room).say(1)]);
    assert.deepEqual(new Set(await site.counts("fan", fans)), new Set([1]));
    site.lose();
    answers.restore();
    await site.untilDead("d");
    await site.all([site.room(room).say(2)]);
    const said = await site.bringBack();
    await site.time.sleep(60_000);
    assert.deepEqual(new Set(await site.counts("fan", fans)), new Set([3]));
    const targets = site.failed().map(({ target }) => target);
    assert.ok(targets.length > 1 && targets.every((target) => target.startsWith("fan/")));
    assert.equal(new Set(targets).size, targets.length);
    assert.match(said, new RegExp(`${targets.length} sends may have arrived already`));
    const { sender, id, target } = site.failed()[0]!;
    await site.all([site.node("a").redeliver(sender, id)]);
    assert.deepEqual(await site.counts("fan", [target.slice("fan/".length)]), [4]);
    site.assertNoDefects();
  });

test("events, from the bucket: those between loaded keys are kept as failed, because their handlers may have run", async () => {
  const site = await setUpRooms(true);
  const to = site.keysOf("ledger", true)[0]!;
  site.stuck.add(to);
  await site.all([site.room(site.keysOf("room", true)[0]!).sell({ to, count: 700 })]);
  await site.saveForTheLastTime();
  site.stuck.clear();
  await site.all([]);
  site.lose();
  assert.match(await site.bringBack(), /700 sends may have arrived already/);
  await site.rest();
  assert.deepEqual([await site.counts("ledger", [to]), site.failed().length], [[0], 700]);
  site.assertNoDefects();
});
