// users.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";

test("a guest cannot vote", async () => {
  await using cluster = await createTestCluster({
    functions,
    auth: ({ token }) => (token ? { id: token } : { id: "guest", grants: [{ may: "query" }] }),
  });
  const ann = await cluster.connect({ auth: "ann" });
  const guest = await cluster.connect();
  await ann.get("poll", "lunch").vote("soup");
  await assert.rejects(guest.get("poll", "lunch").vote("soup"), { code: "permission_denied" });
});
