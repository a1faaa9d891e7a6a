import assert from "node:assert/strict";
import { test } from "node:test";
import { collectorFlags } from "../../src/platform/node/collector.ts";

test("the collector is tuned to the cores, and keeps what the user has set", () => {
  const [pretenuring, threads] = ["--no-allocation-site-pretenuring", "--no-parallel-scavenge"];
  assert.deepEqual(collectorFlags([], 2), [pretenuring, threads]);
  assert.deepEqual(collectorFlags([], 16), [pretenuring]);
  assert.deepEqual(collectorFlags(["--allocation_site_pretenuring"], 2), [threads]);
});
