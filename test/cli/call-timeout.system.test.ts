/** What `call --timeout` accepts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { runCli } from "./cli-process.ts";

test("a timeout is a number of milliseconds, or a time with its unit", async (t) => {
  const functions = { shop: defineFunction({ handlers: { price: () => 42 } }) };
  const node = await startNode({ functions, logger: "silent", listen: { port: 0 } });
  t.after(() => node.leave());
  // The limit of five minutes shows how each is read, without waiting for it.
  for (const [timeout, said] of [
    ["300s", /^42/],
    ["301s", /got 301000/],
    ["300001", /got 300001/],
    ["soon", /--timeout takes a time/],
  ] as const) {
    const flags = ["--node", node.address, "--timeout", timeout];
    const { stdout, stderr } = await runCli(["call", "shop/a", "price", ...flags]);
    assert.match(stdout + stderr, said);
  }
});
