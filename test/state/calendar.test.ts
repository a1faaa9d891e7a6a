/** The times of calendar timers, above all on the days when the clocks change. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstTimeOf, nextTimeOf } from "../../src/state/envelope/calendar.ts";
import { nextDue } from "../../src/state/envelope/timers.ts";

const quarterMs = 15 * 60_000;
const dayMs = 24 * 3_600_000;

function timesOf(cron: string, timeZone: string, from: number, to: number): number[] {
  const times: number[] = [];
  for (let at = from; (at = nextTimeOf({ cron, timeZone }, at).at) <= to;) times.push(at);
  return times;
}

test("an expression gives its next time, in the zone's local time", () => {
  // This is a Friday.
  const after = Date.parse("2026-01-02T09:00Z");
  for (const [cron, timeZone, next] of [
    ["0 9 * * MON-FRI", "UTC", "2026-01-05T09:00Z"],
    ["0 9 * * *", "Asia/Kolkata", "2026-01-03T03:30Z"],
    ["0 9 * * *", "America/St_Johns", "2026-01-02T12:30Z"],
    ["0 0 13 * SAT", "UTC", "2026-01-03T00:00Z"],
    ["0 0 L * *", "UTC", "2026-01-31T00:00Z"],
    ["0 12 * * MON#1", "UTC", "2026-01-05T12:00Z"],
    ["20/15 * * * *", "UTC", "2026-01-02T09:20Z"],
    ["0 0/2 * * *", "GMT", "2026-01-02T10:00Z"],
    ["0 22-23,0-6 * * *", "cet", "2026-01-02T21:00Z"],
    ["0 9 */2 * *", "UTC", "2026-01-03T09:00Z"],
    ["0 9 */2 * +MON", "UTC", "2026-01-05T09:00Z"],
    ["0 9 1-7 * +*/7", "UTC", "2026-01-04T09:00Z"],
    ["0 9 1-31/2 * MON", "UTC", "2026-01-03T09:00Z"],
    [" 0 9 ? * */2 ", "UTC", "2026-01-03T09:00Z"],
    ["@daily", "UTC", "2026-01-03T00:00Z"],
    ["0 0 29 2 *", "UTC", "2028-02-29T00:00Z"],
  ] as const)
    assert.equal(
      firstTimeOf({ cron, timeZone }, after).at,
      Date.parse(next),
      `${cron} ${timeZone}`,
    );
});

test("a step that begins at a number runs to the end of its field", () => {
  const from = Date.parse("2026-01-01");
  const times = (cron: string) => timesOf(cron, "UTC", from, from + 70 * dayMs);
  for (const [short, long] of [
    ["20/15 9 * * *", "20,35,50 9 * * *"],
    ["0 9 2/10 * *", "0 9 2,12,22 * *"],
    ["0 9 1 2/3 *", "0 9 1 2,5,8,11 *"],
    ["0 9 * * MON/2", "0 9 * * MON,WED,FRI"],
  ] as const)
    assert.deepEqual(times(short), times(long), short);
});

test("every zone that Node.js lists is accepted, and gets one formatter however it is spelled", (t) => {
  const zones = Intl.supportedValuesOf("timeZone");
  for (const timeZone of zones) firstTimeOf({ cron: "0 9 * * *", timeZone }, 0);
  const { mock } = t.mock.method(Intl, "DateTimeFormat");
  for (const zone of zones) firstTimeOf({ cron: "0 9 * * *", timeZone: zone.toUpperCase() }, 0);
  assert.equal(mock.callCount(), 0);
});

test("new rules of a zone neither double nor skip a run", () => {
  // A timer that is set in one zone and fires in another stands in for a change of the rules.
  const runs = (cron: string, [before, after]: readonly string[], isStored: boolean): string[] => {
    const first = firstTimeOf({ cron, timeZone: before! }, Date.parse("2026-01-01T12:00Z"));
    let due = isStored ? first : { at: first.at };
    return Array.from({ length: 3 }, () => {
      const { at } = due;
      due = nextDue(due, { cron, timeZone: after! }, at);
      return new Date(at).toISOString().slice(8, 13);
    });
  };
  const west = ["Asia/Dhaka", "Asia/Karachi"];
  for (const isStored of [true, false]) {
    assert.deepEqual(runs("0 9 * * *", west, isStored), ["02T03", "03T04", "04T04"]);
    assert.deepEqual(runs("0 9 * * *", west.toReversed(), isStored), ["02T04", "03T03", "04T03"]);
  }
  assert.deepEqual(runs("0 9,11 * * *", west.toReversed(), true), ["02T04", "02T05", "03T03"]);
  const farWest = ["Asia/Dhaka", "Asia/Riyadh"];
  assert.deepEqual(runs("0 9 * * *", farWest, true), ["02T03", "03T06", "04T06"]);
});

test("a skipped time fires when the clocks jump, and a repeated one the first time", () => {
  for (const [cron, timeZone, day, only] of [
    ["30 2 * * *", "Europe/Berlin", "2026-03-28T12:00Z", "2026-03-29T01:00Z"],
    ["30 2 * * *", "Europe/Berlin", "2026-10-24T12:00Z", "2026-10-25T00:30Z"],
    ["15 2 * * *", "Australia/Lord_Howe", "2026-10-03T00:00Z", "2026-10-03T15:30Z"],
    ["45 1 * * *", "Australia/Lord_Howe", "2026-04-04T00:00Z", "2026-04-04T14:45Z"],
    ["30 23 * * *", "America/Nuuk", "2025-03-29T12:00Z", "2025-03-30T01:00Z"],
  ] as const) {
    const from = Date.parse(day);
    assert.deepEqual(timesOf(cron, timeZone, from, from + dayMs), [Date.parse(only)], day);
  }
});

const expressions: Readonly<Record<string, RegExp>> = {
  "*/15 * * * *": /./,
  "0 * * * *": /:00$/,
  "0 0 * * *": /00:00$/,
  "30 23 * * *": /23:30$/,
  "15 2 * * *": /02:15$/,
  "45 1 * * *": /01:45$/,
  "30 0-2,14 * * *": /(0[0-2]|14):30$/,
};

// The clocks of Lord Howe move by half an hour, and those of Troll by two. The last three zones
// change at midnight.
for (const [timeZone, ...days] of [
  ["Europe/Berlin", "2025-03-30", "2025-10-26"],
  ["America/New_York", "2025-03-09", "2025-11-02"],
  ["Australia/Lord_Howe", "2025-10-05", "2025-04-06"],
  ["Antarctica/Troll", "2025-03-30", "2025-10-26"],
  ["America/Santiago", "2025-09-07", "2025-04-06"],
  ["America/Havana", "2025-03-09", "2025-11-02"],
  ["America/Nuuk", "2025-03-30", "2025-10-26"],
] as const) {
  test(`every local time fires once through both changes of ${timeZone}`, () => {
    for (const day of days) {
      const from = Date.parse(day) - dayMs;
      const steps = watchClock(timeZone, from, from + 2 * dayMs);
      assert.ok(
        steps.some(({ reached }) => reached.length !== 1),
        `the clocks change on ${day}`,
      );
      for (const [cron, pattern] of Object.entries(expressions)) {
        const due = steps.filter(({ reached }) => reached.some((time) => pattern.test(time)));
        // A timer may be set, or fire late, at any moment: also within a repeated hour.
        for (const { at } of steps) {
          const next = due.find((step) => step.at > at - 1)?.at;
          if (next !== undefined)
            assert.equal(nextTimeOf({ cron, timeZone }, at - 1).at, next, cron);
        }
        assert.deepEqual(
          timesOf(cron, timeZone, from, from + 2 * dayMs),
          due.map(({ at }) => at),
        );
      }
    }
  });
}

/** Reads a zone's clock every quarter of an hour, and notes the local times that it newly reaches. */
function watchClock(timeZone: string, from: number, to: number) {
  const clock = new Intl.DateTimeFormat("sv", { timeZone, dateStyle: "short", timeStyle: "short" });
  const read = (at: number): number => Date.parse(`${clock.format(at).replace(" ", "T")}Z`);
  const steps: { at: number; reached: string[] }[] = [];
  for (let at = from + quarterMs, latest = read(from); at <= to; at += quarterMs) {
    const reached: string[] = [];
    while (latest < read(at))
      reached.push(new Date((latest += quarterMs)).toISOString().slice(11, 16));
    steps.push({ at, reached });
  }
  return steps;
}
