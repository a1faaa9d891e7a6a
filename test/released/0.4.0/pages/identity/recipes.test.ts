// recipes.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "latticework";
import { createTestCluster } from "latticework/testing";
import { functions } from "../live/functions.ts";
import { principalOf } from "./users.ts";

const profile = defineFunction({ handlers: { touch: () => null } });
const denied = { code: "permission_denied" };
const start = () =>
  createTestCluster({
    functions: { ...functions, profile },
    auth: ({ token }) => (token ? principalOf(token) : undefined),
  });

test("a user reaches only their own key", async () => {
  await using cluster = await start();
  const u1 = await cluster.connect({ auth: "u1" });
  await u1.get("profile", "u1").touch();
  await assert.rejects(u1.get("profile", "u17").touch(), denied);
});

test("a removed member's list ends, and there is no way around the check", async () => {
  await using cluster = await start();
  await cluster.client.get("user", "ann").moveTo("red");
  await cluster.client.get("issue", "1").file("red");
  await cluster.client.get("issue", "2").file("blue");
  const ann = await cluster.connect({ auth: "ann" });
  const seen: string[] = [];
  await assert.rejects(async () => {
    for await (const { items } of ann.get("board", "red").watch("issues")) {
      seen.push(...items.map(({ key }) => key));
      await cluster.client.get("user", "ann").moveTo("blue");
    }
  }, denied);
  assert.deepEqual(seen, ["1"]);
  await assert.rejects(ann.get("user", "ann").moveTo("red"), denied);
  await assert.rejects(ann.get("issue", "1").authorName(), denied);
  await assert.rejects(async () => ann.find("issue", {}).page(), denied);
});
