import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyLines, bodyText } from "../../src/transport/http-body.ts";
import { refuses } from "../support/refuses.ts";
import { savedForms, utf16le } from "../support/saved-texts.ts";

test("a body is read with any byte-order mark, and refused if its bytes are invalid", () => {
  for (const bytes of savedForms('"Zoë"')) assert.equal(bodyText(bytes), '"Zoë"');
  refuses(() => bodyText(Buffer.from('"Zoë"', "latin1")), "invalid_argument", /not UTF-8/);
});

test("a body that is split into lines of bytes must be UTF-8", () => {
  assert.deepEqual(bodyLines(Buffer.from("\uFEFFä\nb")).map(String), ["ä", "b"]);
  for (const bytes of [Buffer.from("ä\nb", "latin1"), utf16le("\uFEFFä\nb")])
    refuses(() => bodyLines(bytes), "invalid_argument", /not UTF-8/);
});
