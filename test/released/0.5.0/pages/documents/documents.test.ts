// documents.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "./functions.ts";
import { write } from "./write.ts";

test("a note is written, kept to five tags, signed and locked", async (t) => {
  const cluster = await createTestCluster({ functions });
  t.after(() => cluster.close());
  const log = t.mock.method(console, "log", () => undefined);
  const note = await write(cluster.client);
  note.state.tags.push(["2", "3", "4", "5", "6"]);
  await note.saved();
  await cluster.client.get("note", "letter").sign("Ann");
  await cluster.advance(100);
  const printed = log.mock.calls.map((call) => call.arguments.join());
  assert.deepEqual(printed, ["Best wishes", "Best wishes, Ann"]);
  assert.deepEqual([note.state.tags.toArray(), note.canWrite], [["draft"], false]);
});
