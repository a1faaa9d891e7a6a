import assert from "node:assert/strict";
import { test } from "node:test";
import { runExample } from "./run-example.ts";

test("the program of the traces tells the calls of two customers apart", async () => {
  const output = await runExample("trace");
  const [, alice = "", bob = ""] = output.split(/^\w+, trace \w{32}\n/m);
  const after = "  price/tea of: asked for the price\n  shop/main pay: was paid\n";
  assert.equal(alice, `  cart/alice checkOut: checks out\n${after}`, output);
  assert.equal(bob, `  cart/bob checkOut: checks out\n${after}`, output);
});
