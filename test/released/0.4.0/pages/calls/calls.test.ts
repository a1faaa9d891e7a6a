// calls.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

test("a client calls, watches and chains until it is closed", async (t) => {
  const said: string[] = [];
  t.mock.method(console, "log", (line: string) => said.push(line));
  await using node = await startNode({
    functions,
    cluster: "calls",
    nodeId: "first",
    listen: { port: 7400 },
    logger: "silent",
  });
  const { client, ann } = await import("./client.ts");
  const offline = import("./offline.ts");
  const watch = import("./watch.ts");
  await import("./pipe.ts");
  assert.equal(await ann.balance(), 6);
  assert.equal(await node.get("account", "bob").balance(), 4);
  // Both run until the client is closed.
  while (!said.includes("ann has 6") || !said.includes("online")) await new Promise(setImmediate);
  const cursors = import("./cursors.ts");
  while (!said.includes("bob points at 3, 4")) {
    await client.get("board", "plans").point({ who: "bob", x: 3, y: 4 });
  }
  await client.close();
  await Promise.all([offline, watch, cursors]);
  assert.equal(said[0], "10, held by 1 nodes, says first");
});
