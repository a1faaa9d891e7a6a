// faults.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

test("a poll survives a crash, a restart and a pause of its primary", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 5, seed: 11 });
  const lunch = cluster.client.get("poll", "lunch");
  await lunch.vote("soup");

  const first = cluster.primaryOf("poll", "lunch");
  cluster.crash(first); // as SIGKILL
  await lunch.vote("soup"); // another owner serves
  await cluster.restart(first); // empty: it gets its copies from the others
  await cluster.settled();

  const second = cluster.primaryOf("poll", "lunch");
  cluster.pause(second); // as SIGSTOP, or a long garbage collection
  const waiting = lunch.vote("salad");
  await cluster.advance(1_000); // virtual milliseconds
  cluster.resume(second);
  await waiting;

  await cluster.settled();
  assert.deepEqual(await lunch.result(), { soup: 2, salad: 1 });
});
