// live.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";
import { show } from "./show.ts";

test("a board follows its issues and their authors, until its user leaves the team", async (t) => {
  const cluster = await createTestCluster({ functions });
  t.after(() => cluster.close());
  const { client } = cluster;
  const guest = client.get("user", "guest");
  await guest.moveTo("red");
  const pages = client.get("board", "red").watch("issues")[Symbol.asyncIterator]();
  assert.deepEqual((await pages.next()).value, { items: [] });
  await client.get("issue", "1").file("red");
  assert.deepEqual((await pages.next()).value, { items: [{ key: "1", result: "" }] });
  await guest.rename("Ann");
  assert.deepEqual((await pages.next()).value, { items: [{ key: "1", result: "Ann" }] });
  await guest.moveTo("blue");
  await assert.rejects(pages.next(), { code: "permission_denied" });
  await assert.rejects(show(client), { code: "permission_denied" });
});
