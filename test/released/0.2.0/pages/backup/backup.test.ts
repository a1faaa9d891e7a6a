// backup.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StateEntry } from "latticework/node";
import { node } from "./node.ts";

test("a program reads the keys of its node, and writes others", async (t) => {
  const said: unknown[][] = [];
  t.mock.method(console, "log", (...words: unknown[]) => said.push(words));
  await node.get("cart", "alice").add("tea");
  await import("./move.ts");
  assert.deepEqual(said, [["alice", { lines: { tea: 1 } }]]);
  assert.deepEqual(await node.get("cart", "bob").lines(), { tea: 1 });
  const entries: StateEntry[] = [];
  for await (const entry of node.exportState()) entries.push(entry);
  assert.deepEqual(entries.map(({ key }) => key).sort(), ["alice", "bob"]);
  for (const entry of entries) assert.equal(await node.importState(entry), "same");
  await node.leave();
});
