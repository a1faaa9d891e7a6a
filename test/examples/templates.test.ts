/** The templates' own tests need no browser and no framework. `test/package` tests their pages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runExample } from "./run-example.ts";

for (const name of ["tickets", "tracker"]) {
  test(`the example ${name} passes its own test, against the built package`, async () => {
    assert.match(await runExample(name, `${name}.test.ts`), /pass [1-9]/);
  });
}
