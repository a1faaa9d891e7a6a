/** The templates' own tests need no browser and no framework. `test/package` tests their pages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runExample } from "./run-example.ts";

for (const [name, file] of [
  ["tickets", "functions.test.ts"],
  ["tickets", "shop/shop.test.ts"],
  ["tracker", "tracker.test.ts"],
] as const) {
  test(`the example ${name} passes its ${file}, against the built package`, async () => {
    assert.match(await runExample(name, file), /pass [1-9]/);
  });
}
