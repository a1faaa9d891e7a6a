// desk.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

test("an answer waits for its approval, through a crash", async () => {
  await using cluster = await createTestCluster({ functions });
  cluster.replaceStep("desk", "model", () => "Green");
  const desk = cluster.client.get("desk", "ann");
  const id = await desk.ask("tea");

  await cluster.skip(2 * 86_400_000);
  cluster.crash(cluster.primaryOf("desk", "ann"));
  await desk.approve(id);

  assert.equal((await cluster.taskEnd("desk", "ann", id)).result, "Green");
});
