/** Subscriptions whose follower, source or relay was lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LatticeError } from "../../../src/entry/main.ts";
import { setUpRooms } from "./rooms.ts";
import { recoveries } from "./site.ts";

for (const { way, hasBucket } of recoveries)
  test(`followers, ${way}: surviving keys miss nothing although their source or relay was lost`, async () => {
    const site = await setUpRooms(hasBucket);
    const fans = site.keysOf("fan", false).slice(0, 24);
    const [lost, unsaved] = site.keysOf("room", true) as [string, string];
    const kept = site.keysOf("room", false)[0]!;
    const join = (keys: string[], rooms: string[]) =>
      site.all(rooms.flatMap((room) => keys.map((key) => site.fan(key).join(room))));
    await join(fans.slice(0, 8), [lost, kept]);
    await site.saveForTheLastTime();
    // The later fans begin at an event number that the loaded room has yet to reach.
    await site.all([site.room(lost).say(5)]);
    await join(fans, [lost, kept, unsaved]);
    for (const room of [lost, kept]) assert.equal(new Set(site.relayFates(room)).size, 2);
    const before = await site.counts("fan", fans);
    site.lose();
    await site.untilDead("d");
    await site.all([site.room(kept).say(1)]);
    assert.doesNotMatch(await site.bringBack(), /follow/);
    await site.all([lost, kept, unsaved].map((room) => site.room(room).say(1)));
    await site.rest();
    const heard = before.map((count) => count + 4);
    assert.deepEqual(await site.counts("fan", fans), heard);
    await site.all([lost, kept].flatMap((room) => fans.map((key) => site.fan(key).leave(room))));
    await site.all([lost, kept].map((room) => site.room(room).say(1)));
    assert.deepEqual(await site.counts("fan", fans), heard);
    assert.deepEqual([site.relayFates(lost), site.relayFates(kept), site.failed()], [[], [], []]);
    site.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`followers, ${way}: a lost key follows what its state says`, async () => {
    const site = await setUpRooms(hasBucket);
    const [left, joined] = site.keysOf("fan", true) as [string, string];
    const room = site.keysOf("room", false)[0]!;
    await site.all([site.fan(left).join(room)]);
    await site.saveForTheLastTime();
    await site.all([site.fan(left).leave(room), site.fan(joined).join(room)]);
    site.lose();
    await site.bringBack();
    await site.rest();
    await site.all([site.room(room).say(1)]);
    assert.deepEqual(await site.counts("fan", [left, joined]), [hasBucket ? 1 : 0, 0]);
    site.assertNoDefects();
  });

for (const { way, hasBucket } of recoveries)
  test(`followers, ${way}: one that begins during the outage hears no earlier event, and one that follows again misses none`, async () => {
    const site = await setUpRooms(hasBucket);
    const room = site.untouched("room")[0]!;
    const fans = site.untouched("fan");
    const [early, late] = [fans.slice(0, 20), fans.slice(20, 60)];
    const join = (keys: string[]) => site.all(keys.map((key) => site.fan(key).join(room)));
    await site.saveForTheLastTime();
    await join(early);
    assert.ok(site.relayFates(room).includes(true));
    site.lose();
    await site.untilDead("d");
    await site.all([site.room(room).say(5)]);
    await join([...early, ...late]);
    await site.all([site.room(room).say(1)]);
    await join(late);
    await site.bringBack();
    await site.rest();
    assert.deepEqual(new Set(await site.counts("fan", early)), new Set([6]));
    assert.deepEqual(new Set(await site.counts("fan", late)), new Set([1]));
    assert.deepEqual(site.failed(), []);
    site.assertNoDefects();
  });

test("followers, begun empty: an attempt that fails at its end is repeated in full", async (t) => {
  const site = await setUpRooms(false);
  const fans = site.keysOf("fan", false).slice(0, 8);
  const room = site.keysOf("room", true)[0]!;
  await site.all(fans.map((key) => site.fan(key).join(room)));
  site.lose();
  await site.forget();
  // The first attempt is stopped when it has mended everything, and is about to open the partitions.
  const { partitions } = site.node("a").parts;
  const refound = t.mock.method(partitions, "refound");
  refound.mock.mockImplementationOnce(() => {
    throw new LatticeError(
      "unavailable",
      "an owner of a lost partition came back during the recovery",
    );
  });
  await site.recover(true);
  assert.equal(refound.mock.callCount(), site.lost.size + 1);
  await site.all([site.room(room).say(1)]);
  assert.deepEqual(new Set(await site.counts("fan", fans)), new Set([1]));
  site.assertNoDefects();
});
