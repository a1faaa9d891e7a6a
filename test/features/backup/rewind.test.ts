/** A rewind writes only a key's state. What else hangs on the key goes on working, or is reported. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { notRestoredText } from "../../../src/views/bucket-views.ts";
import { openClub, ttlMs, type Club } from "./club.ts";

/** Waits until the bucket has all changes, and returns that time. */
async function saved({ time }: Club): Promise<number> {
  await time.sleep(12_000);
  return time.wallNow;
}

async function rewind(club: Club, name: string, time: number, as?: string) {
  const [functionName = "", key = ""] = name.split("/");
  return (await club.done(club.node().bucket.rewind({ functionName, key, time }, as))).notRestored;
}

const attached = [
  "a timer for add every 60000 ms",
  "the task work (w)",
  "a subscription to room/lobby",
];

async function attach(club: Club, key: string): Promise<void> {
  const member = club.member(key);
  for (const call of [member.repeat(), member.work(), member.join("lobby")]) await club.done(call);
}

test("a rewind names the timers, tasks and subscriptions that a key lacks, or has gained", async () => {
  const club = await openClub(["a", "b", "c"]);
  await club.time.sleep(45_000);
  // Some of these keys are led by other nodes than the one that rewinds them.
  for (const key of ["ann", "bob", "cy"]) {
    const name = `member/${key}`;
    await club.done(club.member(key).add());
    const bare = await saved(club);
    await attach(club, key);
    const full = await saved(club);
    assert.deepEqual(await rewind(club, name, bare), { had: [], has: attached });
    assert.equal(await rewind(club, name, full), undefined);
    assert.deepEqual(await rewind(club, name, full, `${key}-copy`), { had: attached, has: [] });
    await club.done(club.member(key).leave());
    assert.deepEqual(await rewind(club, name, full), { had: attached, has: [] });
  }
});

test("a rewind names the failed tasks that a deleted key has lost", async () => {
  const club = await openClub();
  await club.done(club.member("ann").add());
  await club.done(club.member("ann").break());
  const then = await saved(club);
  await club.done(club.member("ann").leave());
  assert.deepEqual(await rewind(club, "member/ann", then), { had: ["1 failed task"], has: [] });
});

test("a rewind names an expiry that the key has lost or gained", async () => {
  const club = await openClub();
  await club.done(club.hold("h").take());
  const held = await saved(club);
  await club.done(club.hold("h").pay());
  const paid = await saved(club);
  const lost = (await rewind(club, "hold/h", held))!;
  assert.match(notRestoredText(lost), /restored\. The key now lacks an expiry at \S+Z\.$/);
  await club.done(club.hold("h").drop());
  const gained = (await rewind(club, "hold/h", paid))!;
  assert.match(notRestoredText(gained), /restored\. Unlike then, it has an expiry at \S+Z\.$/);
  await club.time.sleep(2 * ttlMs);
  assert.equal(await club.done(club.hold("h").seats()), 0);
});

test("a send arrives once, whether it is pending at a rewind or was at its instant", async () => {
  const club = await openClub();
  await club.done(club.member("ann").add());
  await club.done(club.member("ann").pay("early"));
  const then = await saved(club);
  await club.time.sleep(60_000);
  await club.done(club.member("ann").add());
  await club.done(club.member("ann").pay("late"));
  await club.done(club.member("ann").pay("late"));
  assert.equal(await rewind(club, "member/ann", then), undefined);
  await club.time.sleep(120_000);
  const counts = [club.member("ann"), club.room("early"), club.room("late")].map((key) =>
    key.count(),
  );
  assert.deepEqual(await club.done(Promise.all(counts)), [1, 1, 2]);
});

test("events arrive once, and followers go on hearing, when a source or a follower is rewound", async () => {
  const club = await openClub();
  const heard = async () => {
    await club.time.sleep(120_000);
    return club.done(club.member("ann").count());
  };
  await club.done(club.member("ann").add());
  await club.done(club.member("ann").join("lobby"));
  await club.done(club.room("lobby").say(20_000));
  const then = await saved(club);
  await club.done(club.room("lobby").say(20_000));
  await club.done(club.room("lobby").close());
  assert.equal(await rewind(club, "room/lobby", then), undefined);
  await club.done(club.room("lobby").say(0));
  assert.equal(await heard(), 4);
  assert.equal(await rewind(club, "member/ann", then), undefined);
  await club.done(club.room("lobby").say(0));
  assert.equal(await heard(), 2);
});
