/** The durations and times that flags accept. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as fc from "fast-check";
import { durationOf, parseDuration } from "../../src/cli/duration.ts";
import { timeOfFlag } from "../../src/cli/time-flag.ts";
import { timeText } from "../../src/cli/time-text.ts";
import { UsageError } from "../../src/cli/usage-error.ts";
import { durationText } from "../../src/views/wording.ts";

const read = (text: string): number => timeOfFlag("--at", text);

function setZone(t: TestContext, zone: string): void {
  const before = process.env["TZ"];
  process.env["TZ"] = zone;
  t.after(() => {
    if (before === undefined) delete process.env["TZ"];
    else process.env["TZ"] = before;
  });
}

test("durations are read as people type them", () => {
  for (const text of [
    "1h30m",
    "1H30M",
    " 1.5 h",
    "1 hour and 30 minutes",
    "5400sec",
    "5,400,000 ms",
  ])
    assert.equal(parseDuration(text), 5_400_000, text);
  assert.deepEqual(["1w", "7days", "0s", "1m5ms"].map(parseDuration), [6048e5, 6048e5, 0, 60_005]);
  for (const text of ["", "60", "1h30", "6M", "1 month", "1,500 s", "-1s", "1m1h", "1:30"])
    assert.throws(() => durationOf("--x", text), /with its unit/, text);
  assert.throws(() => durationOf("--x", "0s", 1), /at least 1 ms/);
});

test("a printed duration can be pasted back", async () => {
  await fc.assert(
    fc.property(fc.nat().map(durationText), (text) => durationText(parseDuration(text)!) === text),
  );
});

test("times are read as people type them, unless they are ambiguous", (t) => {
  setZone(t, "Europe/Berlin");
  const now = Date.parse("2026-10-25T08:15Z");
  t.mock.method(Date, "now", () => now);
  for (const text of [
    ...["Now", "0 s ago", "9:15", "today 09:15:00", "2026-10-25T09:15", `${now}`, `${now / 1_000}`],
    ...["2026-10-25 08:15:00 UTC", "2026-10-25 08:15:00.000+00", "2026-10-25 10:15 +0200"],
  ])
    assert.equal(read(text), now, text);
  assert.equal(read("yesterday 9:15"), read("25 hours ago"));
  for (const [text, advice] of Object.entries({
    "2026-10-25 02:30": /repeat .*T02:30:00\+02:00 \(before.*T02:30:00\+01:00 \(after/,
    "2026-03-29 02:30": /skip/,
    "23:50": /"yesterday 23:50"/,
    "2026-10-24": /"2026-10-24 00:00"/,
    "10m": /write "10m ago";/,
    "2026-10-24 10:15:99Z": /takes a time/,
    "2026102410": /takes a time/,
  }))
    assert.throws(() => read(text), advice);
});

for (const [zone, change] of Object.entries({
  "America/St_Johns": "2026-11-01T04:30Z",
  "Australia/Lord_Howe": "2026-04-04T15:00Z",
  "Europe/Berlin": "2026-03-29T01:00Z",
})) {
  test(`a time printed in ${zone} is read back, or is one of the two that are offered`, async (t) => {
    setZone(t, zone);
    await fc.assert(
      fc.property(fc.integer({ min: -9_000, max: 9_000 }), (seconds) => {
        const time = Date.parse(change) + seconds * 1_000;
        try {
          return read(timeText(time)) === time;
        } catch (error) {
          const offered = String(error)
            .match(/\S+(?= \()/g)!
            .map(read);
          return offered.includes(time) && new Set(offered.map(timeText)).size === 1;
        }
      }),
    );
  });
}

test("any other text is a valid time or a usage error", async () => {
  const unit = fc.constantFrom(..."2026-02-28|99999999|12:30|0|:|.| |T|Z|+01|w| ago".split("|"));
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 5 }), (text) => {
      try {
        return new Date(read(text)).getTime() >= 0;
      } catch (error) {
        return error instanceof UsageError;
      }
    }),
    { numRuns: 2_000 },
  );
});
