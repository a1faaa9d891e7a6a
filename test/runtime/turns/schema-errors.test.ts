/** The data of an error that a schema throws, which nothing has checked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, handler, LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";

test("a schema's error keeps its data, even if a part of that is no value", async () => {
  const data = { earliest: new Date(0), field: "from", parts: [NaN, undefined, "\ud800"], all: {} };
  data.all = data;
  function validate(): never {
    throw new LatticeError("invalid_argument", "too early", { data });
  }
  const schema = { "~standard": { version: 1, vendor: "test", validate } } as const;
  const trip = defineFunction({ handlers: { book: handler(schema, () => 1) } });
  await using cluster = await createTestCluster({ functions: { trip } });
  await assert.rejects(cluster.client.get("trip", "a").book(1), {
    code: "invalid_argument",
    data: { earliest: {}, field: "from", parts: [null, null, "\ufffd"], all: null },
  });
});
