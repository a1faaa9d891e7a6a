/** Calendar timers in whole clusters: each of their times fires once, or the timer is reported. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type CalendarOptions } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import type { StateTimer } from "../../../src/features/backup/state-entry.ts";
import { timersFeature } from "../../../src/features/timers/feature.ts";
import { collect } from "../../support/collect.ts";
import { openBank, type Bank } from "../bucket/bank.ts";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

const gate = { opened: Promise.resolve() };
const team = defineFunction({
  whenSplit: "serve",
  state: { sent: crdt.list<string>() },
  handlers: {
    plan: (ctx, when: Record<string, string | number | null>) =>
      ctx.schedule(ctx.key === "broken" ? "crash" : "report", {
        id: "t",
        ...when,
      } as CalendarOptions),
    async planSlowly(ctx, cron: string) {
      await gate.opened;
      ctx.schedule("report", { id: "t", cron });
    },
    sign: (ctx, name: string) => ctx.schedule("report", { id: "t", cron: "*/2 * * * *" }, name),
    stop: (ctx) => ctx.cancelTimer("t"),
    cancelTask: (ctx) => ctx.cancelTask("none"),
    report(ctx, name = "") {
      if (ctx.caller.type === "timer") ctx.state.sent.push(`${textOf(ctx.caller.at)}${name}`);
    },
    crash(): void {
      throw new Error("no paper");
    },
  },
  queries: {
    sent: (ctx) => ctx.state.sent.toArray(),
    timers: (ctx) =>
      ctx.timers().map(({ at, cron, timeZone }) => `${textOf(at)} ${cron} ${timeZone}`),
  },
});
const functions = { team };

/** Shows a time of 2026, on whose first midnight the virtual clock starts. */
function textOf(at: number): string {
  return new Date(at).toISOString().slice(5, 16);
}

function teamOf(bank: Bank, key = "red") {
  return bank.node().get<typeof team>("team", key);
}

for (const [change, from, times] of [
  ["forward", "2026-03-27T12:00Z", ["03-28T01:30", "03-29T01:00", "03-30T00:30"]],
  ["back", "2026-10-23T12:00Z", ["10-24T00:30", "10-25T00:30", "10-26T01:30"]],
] as const) {
  test(`a calendar timer keeps its times when its primary crashes and the clocks go ${change}`, async () => {
    await using cluster = await createTestCluster({ functions, seed: 1, partitions: 4 });
    await cluster.skip(Date.parse(from) - Date.parse("2026-01-01"));
    const red = cluster.client.get("team", "red");
    await red.plan({ cron: "30 2 * * *", timeZone: "Europe/Berlin" });
    await cluster.skip(dayMs);
    cluster.crash(cluster.primaryOf("team", "red"));
    await cluster.advance(30_000);
    await cluster.skip(2 * dayMs);
    assert.deepEqual(await red.sent(), times);
    assert.equal(await red.stop(), true);
    await cluster.skip(2 * dayMs);
    assert.deepEqual([await red.sent(), await red.timers()], [times, []]);
  });
}

test("a calendar timer that is set again while it is due still fires", async () => {
  const bank = await openBank({}, functions);
  const { time } = bank;
  await bank.start(["a"]);
  await time.settled(teamOf(bank).plan({ cron: "1 * * * *" }));
  await time.sleep(minuteMs - 5_000 - time.now);
  gate.opened = time.sleep(10_000);
  await Promise.all([teamOf(bank).planSlowly("1 * * * *"), gate.opened]);
  await time.sleep(5_000);
  assert.deepEqual(await time.settled(teamOf(bank).sent()), ["01-01T00:01"]);
});

test("a new input that is given without a majority repeats no run of the majority", async () => {
  await using cluster = await createTestCluster({ functions, seed: 1, partitions: 4 });
  const red = cluster.client.get("team", "red");
  await red.sign(" old");
  const alone = cluster.primaryOf("team", "red");
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== alone);
  cluster.split([alone], others);
  await cluster.advance(2.5 * minuteMs);
  for (const name of [" newer", " new"]) await cluster.node(alone).get("team", "red").sign(name);
  cluster.heal();
  await cluster.advance(2 * minuteMs);
  assert.deepEqual(await red.sent(), ["01-01T00:02 old", "01-01T00:04 new"]);
});

/** Imports a key with a timer that is due after a minute, as an export of 0.8.0 has it. */
async function withImported(calendar: Pick<StateTimer, "cron" | "timeZone">) {
  const bank = await openBank({}, functions);
  const { time } = bank;
  await bank.start(["a"]);
  await time.settled(teamOf(bank, "other").plan({ cron: "1 * * * *" }));
  const [entry] = await time.settled(collect(bank.node().exportState(["team"])));
  const timers = [{ ...entry!.timers![0]!, ...calendar }];
  await time.settled(bank.node().writeState({ ...entry!, key: "red", timers }));
  return bank;
}

test("a stored timer whose calendar ctx.schedule refuses as ambiguous goes on as before", async () => {
  const bank = await withImported({ cron: "1,2 6 */1 * MON", timeZone: "BST" });
  await bank.time.sleep(3 * minuteMs);
  assert.deepEqual(await bank.time.settled(teamOf(bank).sent()), ["01-01T00:01", "01-01T00:02"]);
});

test("a node that lacks a timer's zone reports the timer, and fires it once it has the zone", async (t) => {
  const bank = await withImported({ cron: "1 0 * * *", timeZone: "Africa/Accra" });
  const { time } = bank;
  const { mock } = t.mock.getter(Intl.DateTimeFormat.prototype, "format", () => {
    throw new RangeError("Invalid time zone specified");
  });
  await time.sleep(2 * minuteMs);
  const { failing } = bank.node().parts.feature(timersFeature)!.driver;
  assert.match(failing.all[0]!.message, /cannot read the calendar .*: upgrade Node.js/);
  assert.deepEqual(await time.settled(teamOf(bank).sent()), []);
  mock.restore();
  await time.sleep(minuteMs);
  assert.deepEqual([await time.settled(teamOf(bank).sent()), failing.all], [["01-01T00:01"], []]);
});

test("cancelTask finds nothing in a function without tasks", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, partitions: 4 });
  assert.equal(await cluster.client.get("team", "red").cancelTask(), false);
});

test("a calendar that cannot work is refused at once, with what to do", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, partitions: 4 });
  const red = cluster.client.get("team", "red");
  const cron = "0 9 * * *";
  for (const [when, message] of [
    [{ cron: "0 0 30 2 *" }, /never matches/],
    [{ cron: "60 * * * *" }, /five fields: minute \(0-59\)/],
    [{ cron: "0 22-6 * * *" }, /'22-6'.*write 22-6 as 22-23,0-6/],
    [{ cron: "0 9 * * MONDAY" }, /'MONDAY'/],
    [{ cron: "0 9 */1 * MON" }, /ambiguous.*put \+ before the weekday/],
    [{ cron: "0 9 1-7 * */7" }, /ambiguous/],
    [{ cron: "0 9 */2 * */2" }, /ambiguous/],
    [{ cron, timeZone: "BST" }, /ambiguous.*name a place/],
    [{ cron, timeZone: "est" }, /ignores daylight saving time/],
    [{ cron: "* * * * * *" }, /five fields/],
    [{ cron: "" }, /five fields/],
    [{ cron: "2030-01-01T09:00:00" }, /five fields/],
    [{ cron: 9 }, /cron must be a string/],
    [{ cron: `${"0,".repeat(200)}0 * * * *` }, /at most 256 characters/],
    [{ cron, timeZone: "Europe/Atlantis" }, /IANA name/],
    [{ cron, timeZone: "+02:00" }, /IANA name/],
    [{ cron, timeZone: null }, /timeZone must be a string/],
    [{ every: 1_000, timeZone: "UTC" }, /add cron, or leave timeZone out/],
    [{ cron, every: 1_000 }, /exactly one of/],
    [{ cron, at: 0 }, /exactly one of/],
    [{ cron, inMs: 0 }, /exactly one of/],
  ] as const)
    await assert.rejects(red.plan(when), { code: "invalid_argument", message });
  assert.deepEqual(await red.timers(), []);
});

test("after a restore from the bucket, a calendar timer fires once for what it has missed, and then on time", async () => {
  const bank = await openBank({}, functions);
  const { time } = bank;
  await bank.start(["a"]);
  await time.settled(teamOf(bank).plan({ cron: "*/2 * * * *" }));
  await time.sleep(3 * minuteMs);
  await bank.stop(["a"]);
  await time.sleep(6 * minuteMs);
  await bank.start(["b"]);
  await time.sleep(2 * minuteMs);
  const sent = ["01-01T00:02", "01-01T00:04", "01-01T00:10"];
  assert.deepEqual(await time.settled(teamOf(bank).sent()), sent);
  assert.deepEqual(await time.settled(teamOf(bank).timers()), ["01-01T00:12 */2 * * * * UTC"]);
  bank.assertNoDefects();
});

test("a calendar timer that keeps failing goes on, and is reported", async () => {
  const bank = await openBank({}, functions);
  await bank.start(["a"]);
  await bank.time.settled(teamOf(bank, "broken").plan({ cron: "* * * * *" }));
  await bank.time.sleep(2.5 * minuteMs);
  const { failing } = bank.node().parts.feature(timersFeature)!.driver;
  assert.deepEqual(
    failing.all.map(({ handler }) => handler),
    ["crash"],
  );
  assert.deepEqual(bank.node().failedSends({}), []);
});

test("an export carries a calendar timer, and an import checks it", async () => {
  const bank = await openBank({}, functions);
  const { time } = bank;
  await bank.start(["a"]);
  await time.settled(teamOf(bank).plan({ cron: "32 5 * * *", timeZone: "Asia/Kolkata" }));
  const [entry] = await time.settled(collect(bank.node().exportState(["team"])));
  const write = (change: Partial<StateTimer>) => {
    const timers = [{ ...entry!.timers![0]!, ...change }];
    return time.settled(bank.node().writeState({ ...entry!, key: "blue", timers }));
  };
  for (const wrong of [
    { cron: "0 0 30 2 *" },
    { timeZone: "Mars" },
    { every: 1_000 },
    { whileConnected: { client: "c", graceMs: 0 } },
  ])
    await assert.rejects(write(wrong), { code: "invalid_argument" });
  await write({});
  await time.sleep(3 * minuteMs);
  const timers = await time.settled(teamOf(bank, "blue").timers());
  assert.deepEqual(timers, ["01-02T00:02 32 5 * * * Asia/Kolkata"]);
});
