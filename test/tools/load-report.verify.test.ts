import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadMeter } from "../../scripts/cluster/reports/load-report.ts";

const mebibyte = 2 ** 20;

test("buffers count as live while they are held, and not a moment longer", () => {
  const meter = new LoadMeter();
  const before = meter.take().liveBytes;
  const grownMib = () => (meter.take().liveBytes - before) / mebibyte;
  const held = Array.from({ length: 1_024 }, () => new Uint8Array(mebibyte / 16));
  assert.ok(grownMib() > 56);
  held.length = 0;
  assert.ok(grownMib() < 8);
});
