import assert from "node:assert/strict";
import { test } from "node:test";
import { runExample } from "./run-example.ts";

test("the program of the wallet makes one payment, and undoes the other", async () => {
  assert.match(
    await runExample("wallet"),
    /^refused: cy is frozen\nann, bob and cy have 70, 30, 0$/m,
  );
});
