// desk.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

test("an answer waits three days for its approval, through a crash", async () => {
  await using cluster = await createTestCluster({ functions });
  const desk = cluster.client.get("desk", "ann");
  const [first, second] = [await desk.ask("tea"), await desk.ask("coffee")];

  await cluster.skip(2 * 86_400_000);
  cluster.crash(cluster.primaryOf("desk", "ann"));
  await desk.approve(first);
  await cluster.skip(2 * 86_400_000);

  assert.equal(await desk.answer(first), "About tea");
  assert.equal(await desk.answer(second), "nobody approved");
});

test("the model is asked again after a failure", async () => {
  await using cluster = await createTestCluster({ functions });
  cluster.replaceStep("desk", "model", ({ attempt }) => {
    if (attempt === 1) throw new Error("busy");
    return "Green";
  });
  const desk = cluster.client.get("desk", "ann");
  const id = await desk.ask("tea");
  await desk.approve(id);

  const end = await cluster.taskEnd<string>("desk", "ann", id);
  assert.equal(end.result, "Green");
});
