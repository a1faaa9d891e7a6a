import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "../../scripts/cluster/progress.ts";

test("the time left is not estimated from the cold first calls", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const log = t.mock.method(console, "log", () => undefined);
  const progress = new Progress("flights", 20_000);
  for (const [at, done] of [
    [150, 1],
    [3_000, 500],
    [6_000, 2_000],
    [9_000, 8_000],
    [20_000, 20_000],
  ] as const) {
    now = at;
    progress.update(done);
  }
  const lines = log.mock.calls.map((call) => String(call.arguments[0]).split("%")[1]?.trim());
  assert.deepEqual(lines, ["", "", "", "2000/s  6.0 s left", "1000/s  20.0 s"]);
});
