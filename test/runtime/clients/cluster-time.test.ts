import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterTime } from "../../../src/client/cluster-time.ts";
import { openStage } from "../turns/stage.ts";

test("a client that has connected before its node knew the time is told it later", async (t) => {
  const { cluster, time, done } = await openStage(t, {}, { ids: ["a"] });
  const knowsTime = t.mock.getter(cluster.running()[0]!.parts.caller, "knowsTime", () => false);
  const learn = t.mock.method(ClusterTime.prototype, "learn");
  await done(cluster.connect(["a"]));
  await time.sleep(2_000);
  assert.equal(learn.mock.callCount(), 0);
  knowsTime.mock.restore();
  await time.sleep(5_000);
  assert.equal(learn.mock.callCount(), 1);
});
