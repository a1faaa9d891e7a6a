/** Notices that must arrive are repeated, but never without a pause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LatticeError } from "../../../src/model/error.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { SettledSends } from "../../../src/runtime/outbox/settled-sends.ts";

test("a full batch that fails at once, as on a stopped node, waits before it is repeated", async () => {
  const time = new VirtualTime({ seed: 1 });
  let tryCount = 0;
  const change = () =>
    ++tryCount < 100
      ? Promise.reject(new LatticeError("unavailable", "leaving"))
      : Promise.resolve(undefined);
  const options = { calls: { change }, timers: time.timers, logger: silentLogger };
  const settled = new SettledSends({ ...options, atOnce: 1, isSure: true });
  settled.note("cart/ann", { caller: "sender", below: 2, until: 0 });
  await time.sleep(1_000);
  assert.deepEqual([tryCount, settled.waitingCount], [1, 1]);
  await time.sleep(25_000);
  assert.equal(tryCount, 2);
});
