/** Recoveries that find more doubtful sends and events than a key can keep as failed sends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { committedEntity } from "../../simulation/judges/committed-entity.ts";
import { limits } from "../../../src/model/limits.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";
import { loseRelayAnswers, setUpRooms } from "./rooms.ts";
import { partitionCount } from "./site.ts";

type Site = Awaited<ReturnType<typeof setUpRooms>>;

const bytes = 200_000;
const sum = (counts: readonly number[]): number => counts.reduce((all, one) => all + one, 0);

/** Checks that `forget` has counted every doubtful delivery, as parked or as delivered to keys of `name`. */
function assertCounted(site: Site, said: string, name: string, doubtfulCount: number): void {
  const parkedCount = site.failed().length;
  assert.match(said, new RegExp(`${parkedCount} sends may have arrived already`));
  const rest = `may arrive twice: ${doubtfulCount - parkedCount}, on keys of ${name}\\.`;
  assert.match(said, new RegExp(rest));
  site.assertNoDefects();
}

async function retryAll(site: Site): Promise<void> {
  for (const { sender, id } of site.failed())
    await site.time.settled(site.node("a").redeliver(sender, id));
  await site.rest();
}

test("events, from the bucket: those that find no room among the failed sends are delivered and counted", async () => {
  const site = await setUpRooms(true);
  // These keys fill the window, so that nothing is sent to the others.
  const [blockers, keys] = [
    site.keysOf("ledger", false).slice(0, 32),
    site.keysOf("ledger", false).slice(32, 232),
  ];
  const loaded = site.keysOf("ledger", true).slice(0, 5);
  const shop = site.room(site.keysOf("room", true)[0]!);
  for (const key of blockers) site.stuck.add(key);
  await site.all(blockers.map((to) => shop.sell({ to, count: 1 })));
  for (let at = 0; at < 3; at++) await site.all([shop.offer({ to: [...keys, ...loaded], bytes })]);
  await site.saveForTheLastTime();
  site.lose();
  const said = await site.bringBack();
  site.stuck.clear();
  await site.rest();
  const all = [...keys, ...loaded];
  assert.equal(sum(await site.counts("ledger", all)) + site.failed().length, 3 * all.length);
  assertCounted(site, said, "ledger", 3 * all.length);
  await retryAll(site);
  assert.deepEqual(new Set(await site.counts("ledger", all)), new Set([3]));
});

test("events, from the bucket: setting some aside does not push others out of a full feed", async () => {
  const site = await setUpRooms(true);
  const [blockers, keys] = [
    site.keysOf("ledger", false).slice(0, 32),
    site.keysOf("ledger", true).slice(0, 20),
  ];
  const key = site.keysOf("room", true)[0]!;
  const shop = site.room(key);
  for (const blocker of blockers) site.stuck.add(blocker);
  await site.all(blockers.map((to) => shop.sell({ to, count: 1 })));
  const freeBytes = () =>
    limits.feedBytesMax -
    new Feed(committedEntity(site.cluster.running(), `room/${key}`)!.feedIfAny).totalBytes;
  await site.all([shop.offer({ to: keys, bytes })]);
  while (freeBytes() > 500)
    await site.all([shop.offer({ to: [], bytes: Math.min(bytes, freeBytes() - 400) })]);
  await site.saveForTheLastTime();
  site.lose();
  await site.bringBack();
  site.stuck.clear();
  await site.rest();
  await retryAll(site);
  assert.deepEqual(new Set(await site.counts("ledger", keys)), new Set([1]));
  site.assertNoDefects();
});

test("sends, from the bucket: a doubtful one pushes no earlier failed send out", async () => {
  const site = await setUpRooms(true, 1_024);
  const [broken, to] = [
    site.keysOf("ledger", false).slice(1, 167),
    site.keysOf("ledger", false)[0]!,
  ];
  const shop = site.room(site.keysOf("room", true)[0]!);
  for (const key of broken) site.broken.add(key);
  await site.all([shop.offer({ to: broken, bytes })]);
  await site.rest();
  site.stuck.add(to);
  await site.all([shop.offer({ to: [to], bytes })]);
  await site.saveForTheLastTime();
  site.stuck.clear();
  // A target that stays in use forgets the send.
  const other = site.room(site.keysOf("room", false)[0]!);
  for (let round = 0; round < 15; round++) {
    await site.all([other.sell({ to, count: 1 })]);
    await site.time.sleep(20_000);
  }
  const before = site.failed().map(({ id }) => id);
  assert.equal(before.length, broken.length);
  site.lose();
  const said = await site.bringBack();
  await site.rest();
  assert.deepEqual(
    site.failed().map(({ id }) => id),
    before,
  );
  assert.match(said, /may arrive twice: 1, on keys of ledger\./);
  site.assertNoDefects();
});

test("events, begun empty: those that find no room at a lost relay are delivered and counted", async (t) => {
  const site = await setUpRooms(false, 1_024);
  const room = site.untouched("room")[0]!;
  // All keys of a partition share their relay.
  let fans: string[] = [];
  for (const key of site.untouched("fan")) {
    await site.all([site.fan(key).join(room)]);
    const [isLost] = site.relayFates(room);
    await site.all([site.fan(key).leave(room)]);
    if (!isLost) continue;
    const partition = (one: string): number => partitionOf("fan", one, partitionCount);
    const all = Array.from({ length: 20_000 }, (_, at) => `f${at}`);
    fans = all.filter((one) => partition(one) === partition(key)).slice(0, 400);
    break;
  }
  await site.all(fans.map((key) => site.fan(key).join(room)));
  const answers = loseRelayAnswers(t);
  // The last event would find room, but must not make the relay ignore the earlier ones.
  await site.all([site.room(room).shout([30_000, 30_000, 30_000, 1])]);
  const before = sum(await site.counts("fan", fans));
  site.lose();
  answers.restore();
  const said = await site.bringBack();
  await site.time.sleep(60_000);
  assert.equal(sum(await site.counts("fan", fans)) - before + site.failed().length, 1_600);
  assertCounted(site, said, "fan", 1_600);
});
