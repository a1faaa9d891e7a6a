// poll.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { poll } from "./poll.ts";

test("a poll keeps its votes and closes, despite a crash", async () => {
  await using cluster = await createTestCluster({
    functions: { poll },
    auth: ({ token }) => (token ? { id: token } : undefined), // a name serves as the token
  });
  cluster.replaceStep("poll", "post", () => null); // leave the chat alone
  const ann = (await cluster.connect({ auth: "ann" })).get("poll", "lunch");
  const bob = (await cluster.connect({ auth: "bob" })).get("poll", "lunch");

  await ann.create({ question: "Lunch?", choices: ["soup", "pizza"] });
  await bob.vote("soup");
  await assert.rejects(bob.closeIn(0), { code: "permission_denied" });
  await ann.closeIn(24 * 3_600);

  cluster.crash(cluster.primaryOf("poll", "lunch"));
  await assert.rejects(bob.vote("soup"), { code: "already_exists" });

  await cluster.skip(25 * 3_600_000);
  await assert.rejects(ann.vote("pizza"), { code: "failed_precondition" });
  assert.deepEqual((await ann.result()).votes[0], { choice: "soup", count: 1 });
});
