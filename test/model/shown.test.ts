import assert from "node:assert/strict";
import { test } from "node:test";
import { shortened } from "../../src/model/shown.ts";
import { shortened as inViews } from "../../src/views/wording.ts";

test("a shortened text never ends in half a character", () => {
  for (const shorten of [shortened, inViews])
    assert.deepEqual(
      [2, 3, 5].map((max) => shorten("a😀😀", max)),
      ["a…", "a😀…", "a😀😀"],
    );
});
