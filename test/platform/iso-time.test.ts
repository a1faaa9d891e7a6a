/** Times as people write them into files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { isoTime, parseIsoTime } from "../../src/platform/iso-time.ts";

test("a time that was written reads the same", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 4e12 }), (time) => {
      assert.equal(parseIsoTime(isoTime(time)), time);
    }),
  );
});

test("the same moment in other notations is the same", () => {
  const noon = Date.UTC(2026, 11, 24, 12);
  for (const text of [
    "2026-12-24T12:00:00Z",
    "2026-12-24 12:00:00.000Z",
    "2026-12-24T12:00Z",
    "2026-12-24T12:00:00,000000+00:00",
    " 2026-12-24 13:00 +01:00 ",
    "2026-12-24T17:30:00+0530",
    "2026-12-24t07:00:00-05:00",
    "2026-12-25T00:00:00+12:00",
  ]) {
    assert.equal(parseIsoTime(text), noon, text);
  }
  assert.equal(parseIsoTime("2026-12-24T12:00:00.0509Z"), noon + 50);
});

test("what leaves open which moment it means is refused", () => {
  for (const text of [
    "2026-12-24T12:00:00",
    "2026-12-24",
    "24.12.2026 12:00Z",
    "2026-02-31T12:00:00Z",
    "2026-13-01T12:00:00Z",
    "2026-12-24T25:00:00Z",
    "2026-12-24T12:60:00Z",
    "1798113600000",
    "",
  ]) {
    assert.equal(parseIsoTime(text), undefined, text);
  }
});
