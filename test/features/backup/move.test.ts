/** A move by export keeps each thing that hangs on a key, or the export names the key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { historyName } from "../../../src/features/deploy/code-store.ts";
import { stall } from "../transactions/stall.ts";
import { openClub, ttlMs, type Club } from "./club.ts";

/** The request of `--prune`. */
const lastImport = "unedited";

/** Does what an import with `--no-timers` does. */
async function beginMove(from: Club, to: Club): Promise<void> {
  assert.equal(await to.done(to.node().backups.pause(Infinity)), true);
  await to.import((await from.export()).text);
}

const resume = (club: Club) => club.done(club.node().bucket.resume());

async function finishMove(from: Club, to: Club): Promise<void> {
  const { text } = await from.export();
  const { later, failed, warnings } = await to.import(text, lastImport);
  assert.deepEqual([later, failed, warnings], [[], [], undefined]);
  assert.equal(await to.lines(), text);
  await resume(to);
}

test("no key expires during a move, and each has its own expiry afterward", async () => {
  const [from, to] = [await openClub(), await openClub()];
  for (const key of ["paid", "unchanged", "large"]) await from.done(from.hold(key).take());
  for (let run = 0; run < 2; run++) await from.done(from.hold("large").note(600));
  await beginMove(from, to);
  await from.done(from.hold("paid").pay());
  await to.time.sleep(2 * ttlMs);
  assert.equal(await to.done(to.hold("unchanged").seats()), 1);
  assert.equal(await to.done(to.room("freed").count()), 0);

  assert.deepEqual((await to.import((await from.export()).text, lastImport)).later, []);
  await resume(to);
  await to.time.sleep(30_000);
  assert.equal(await to.done(to.room("freed").count()), 2);
  assert.equal(await to.done(to.hold("paid").seats()), 1);
});

test("a line without an expiry gets one from ttlMs, also if it is a row of a table", async () => {
  const club = await openClub();
  const line = JSON.stringify({ function: "hold", key: "row", state: { seats: 1 } });
  await club.import(line, "keep-timers");
  assert.equal(await club.done(club.hold("row").seats()), 1);
  await club.time.sleep(2 * ttlMs);
  assert.equal(await club.done(club.hold("row").seats()), 0);
});

test("timers fire only after the last import of a move, also those of unchanged keys", async () => {
  const [from, to] = [await openClub(), await openClub()];
  await from.done(from.member("ann").add());
  for (const key of ["ann", "only-a-timer"]) await from.done(from.member(key).repeat());
  await from.done(from.hold("h").take());
  await beginMove(from, to);
  await to.time.sleep(90_000);
  assert.equal(await to.done(to.member("ann").count()), 1);
  await finishMove(from, to);
  await to.time.sleep(15_000);
  const counts = Promise.all(["ann", "only-a-timer"].map((key) => to.member(key).count()));
  assert.deepEqual(await to.done(counts), [2, 1]);
});

test("overdue timers wait while the import goes on with keys that have none, or are up to date", async () => {
  const club = await openClub();
  const timers = [{ id: "t", handler: "add", at: "2000-01-01T00:00:00Z" }];
  await club.import(JSON.stringify({ function: "member", key: "ann", state: {}, timers }));
  for (let round = 0; round < 6; round++) {
    await club.time.sleep(5_000);
    await club.import(JSON.stringify({ function: "room", key: "r", state: { count: 1 } }));
  }
  assert.equal(await club.done(club.member("ann").count()), 0);
  await club.time.sleep(15_000);
  assert.equal(await club.done(club.member("ann").count()), 1);
});

test("unique values that are freed during a move stay taken in the new cluster, and the import says so", async () => {
  const [from, to] = [await openClub(), await openClub()];
  for (const key of ["ann", "bob", "cy"]) {
    await from.done(from.member(key).add());
    await from.done(from.member(key).name(key));
  }
  await beginMove(from, to);
  for (const key of ["ann", "bob"]) await from.done(from.member(key).name(null));
  const { warnings } = await to.import((await from.export()).text, lastImport);
  assert.match(warnings![0]!.message, /keeps its unique values/);
  assert.equal(warnings![0]!.lines.length, 2);
  for (const name of ["ann", "cy"])
    await assert.rejects(to.done(to.member("eve").name(name)), { code: "already_exists" });
});

test("the last import of a move removes a timer that has ended without changing its key", async () => {
  const club = await openClub();
  await club.done(club.node().backups.pause(Infinity));
  const line = {
    function: "member",
    key: "ann",
    state: { count: 1 },
    changedAt: "2000-01-01T00:00:00Z",
  };
  const timers = [{ id: "t", handler: "add", at: "2000-01-02T00:00:00Z" }];
  await club.import(JSON.stringify({ ...line, timers }));
  await club.import(JSON.stringify(line), lastImport);
  await resume(club);
  await club.time.sleep(30_000);
  assert.equal(await club.done(club.member("ann").count()), 1);
});

test("a paused cluster gives the unique value of a pruned key to another", async () => {
  const [from, to] = [await openClub(), await openClub()];
  await from.done(from.member("ann").name("queen"));
  await beginMove(from, to);
  await from.done(from.member("ann").leave());
  await from.done(from.member("bea").name("queen"));
  await to.done(to.member("ann").leave());
  const { written, failed } = await to.import((await from.export()).text, lastImport);
  assert.deepEqual([written, failed], [1, []]);
});

test("an export names the keys with pending and failed sends, also deleted ones", async () => {
  const club = await openClub(["a", "b", "c"]);
  await club.done(club.member("bounced").bounce());
  await club.time.sleep(120_000);
  for (const key of ["ann", "gone"]) await club.done(club.member(key).pay(key));
  await club.done(club.member("ann").add());
  await club.done(club.member("gone").leave());
  const { text, omitted } = await club.export();
  assert.deepEqual(omitted["sends"]?.toSorted(), ["member/ann", "member/gone"]);
  assert.equal(text, await club.lines());
  await club.time.sleep(60_000);
  assert.deepEqual((await club.export()).omitted, { failedSends: ["member/bounced"] });
});

test("an export names the keys with subscriptions and undelivered events", async () => {
  const club = await openClub();
  await club.done(club.member("ann").join("lobby"));
  await club.done(club.room("lobby").say(20_000));
  await club.time.sleep(1_000);
  assert.match((await club.export()).omitted["events"]!.join(), /relay\/member/);
  await club.time.sleep(60_000);
  assert.deepEqual((await club.export()).omitted, { subscriptions: ["member/ann"] });
});

test("an export names the keys with running and failed tasks, and its lines stay as they are", async () => {
  const club = await openClub();
  await club.done(club.member("large").note(1_000));
  await club.done(club.member("small").note(1));
  for (const key of ["large", "small", "empty"]) await club.done(club.member(key).work());
  await club.done(club.member("broken").break());
  await club.time.sleep(60_000);
  const { text, omitted } = await club.export();
  assert.deepEqual(omitted["tasks"]?.toSorted(), ["member/empty", "member/large", "member/small"]);
  assert.equal(text, await club.lines());
  await club.time.sleep(ttlMs);
  assert.deepEqual((await club.export()).omitted, { failedTasks: ["member/broken"] });
});

test("an export names an expired key whose onExpire has yet to run", async () => {
  const club = await openClub();
  await club.done(club.hold("slow").take());
  await club.time.sleep(ttlMs + 5_000);
  assert.deepEqual(await club.export(), { text: "", omitted: { onExpire: ["hold/slow"] } });
  await club.time.sleep(60_000);
  assert.deepEqual((await club.export()).omitted, {});
});

test("an export names the keys that lack their part of an open transaction", async () => {
  const club = await openClub(["a", "b", "c"]);
  await club.time.sleep(45_000);
  const keys = ["k0", "k1", "k2", "k3", "k4", "k5"];
  await club.done(stall(club.cluster.running(), "decided", () => club.desk("d").addAll(keys)));
  const { text, omitted } = await club.export();
  const lacking = keys.filter((key) => !text.includes(`"${key}"`)).map((key) => `member/${key}`);
  assert.ok(text.includes('"desk"') && lacking.length > 0);
  assert.deepEqual(omitted["transactions"]?.toSorted(), lacking);
});

test("an export says that it lacks the deployed code", async () => {
  const club = await openClub();
  assert.deepEqual((await club.export()).omitted, {});
  const history = JSON.stringify([{ id: "r1" }]);
  const { caller } = club.node().parts;
  await club.done(caller.change(historyName, "(code-move)", ["", history], { isProtected: false }));
  assert.deepEqual(await club.export(), { text: "", omitted: { code: [historyName] } });
});
