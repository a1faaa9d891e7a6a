/** Uses what version 0.6.0 added and the tests of its pages leave out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { format } from "node:util";
import { crdt, transaction } from "latticework";
import { startNode } from "latticework/node";
import { define, defineLeniently, definePatiently } from "./exports.ts";

test("README: a node and its cart", async (t) => {
  const lines: string[] = [];
  t.mock.method(console, "log", (...words: unknown[]) => lines.push(format(...words)));
  await import("./pages/README/hello.ts");
  assert.deepEqual(lines, ["{ tea: 2 }"]);
});

test("a strict function has the safe defaults, and keeps them under further ones", () => {
  const state = { count: crdt.counter() };
  const { settings } = definePatiently({ state });
  assert.deepEqual([settings.whenSplit, settings.deadlineMs], ["refuse", 60_000]);
  assert.equal(defineLeniently({ state }).settings.whenSplit, "serve");
});

test("a cluster of one partition runs a transaction", async () => {
  const jar = define({
    state: { coins: crdt.counter() },
    handlers: { add: (ctx, coins: number) => ctx.state.coins.add(coins) },
    queries: { coins: (ctx) => ctx.state.coins.value },
  });
  const bank = define({
    handlers: {
      move: transaction(async (ctx, coins: number) => {
        await ctx.get(jar, "ann").add(-coins);
        await ctx.get(jar, "bob").add(coins);
      }),
    },
  });
  await using node = await startNode({ functions: { jar, bank }, partitions: 1, listen: { port: 0 }, logger: "silent" });
  await node.get("bank", "main").move(3);
  assert.deepEqual([await node.get("jar", "ann").coins(), await node.get("jar", "bob").coins()], [-3, 3]);
});
