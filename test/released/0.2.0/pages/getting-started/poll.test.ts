// poll.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

test("a vote survives the crash of the node that counted it", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const lunch = cluster.client.get("poll", "lunch");
  await lunch.vote("soup");
  cluster.crash(cluster.primaryOf("poll", "lunch"));
  await lunch.vote("salad");
  assert.deepEqual(await lunch.result(), { soup: 1, salad: 1 });
});
