/** A stored excerpt keeps its meaning. If this fails, raise `layout` in `search/excerpts.ts`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../src/entry/main.ts";
import { Draft } from "../../src/state/draft.ts";
import { readExcerpt } from "../../src/state/encoding/excerpt.ts";

const sample =
  "AQHQq4rB09j6CwEDCnIvY3VzdG9tZXIBAQEBgZCX8NniogMDojY2CHIvc3RhdHVzAQEBAYGQl/DZ4qIDBaRvcGVuB3YvbGluZXMA";

test("an excerpt of layout 1 opens", () => {
  const { entity, omitted, version } = readExcerpt("order/k", Buffer.from(sample, "base64"));
  const shape = { customer: crdt.register(""), status: crdt.register("") };
  const state = new Draft({ entity, shape, writer: 0, hybridTime: 0 }).plain();
  assert.deepEqual([state, omitted, version], [{ customer: "66", status: "open" }, ["lines"], 1]);
});
