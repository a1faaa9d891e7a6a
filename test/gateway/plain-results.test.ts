/** Results that stay within a process are exactly those that encoding and decoding would give. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import * as fc from "fast-check";
import { decodeValue, encodeValue } from "../../src/codec/value-bytes.ts";
import { valueToJson } from "../../src/codec/value-json.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";
import { inputOf } from "../../src/gateway/json.ts";
import { limits } from "../../src/model/limits.ts";
import { checkValue } from "../../src/model/value-check.ts";
import { maxValueDepth } from "../../src/model/value.ts";
import { plainBytes } from "../../src/runtime/turns/plain-result.ts";
import { anyValue } from "../codec/values.ts";

let result: unknown;
const give = () => result as string[];
const source = defineFunction({
  state: { count: crdt.counter() },
  handlers: { write: give },
  queries: { read: give },
});
let asked: unknown;
const relay = defineFunction({
  handlers: {
    async ask(ctx) {
      asked = await ctx.get(source, "a").read();
    },
  },
});
const node = await startNode({
  functions: { source, relay },
  listen: { port: 0 },
  logger: "silent",
});
after(() => node.leave());

const post = (operation: string, headers = {}) =>
  node.fetch(new Request(`http://localhost/fn/source/a/${operation}`, { method: "POST", headers }));
const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);

async function resultsInProcess(): Promise<unknown[]> {
  const handle = node.get("source", "a");
  await node.get("relay", "a").ask();
  const many = await node.queryMany("source", ["a"], "read");
  return [await handle.read(), await handle.write(), asked, ...many];
}

test("handles and HTTP give what encoding and decoding gives", async () => {
  for (result of [
    null,
    [-0, { zero: -0, absent: undefined, [Symbol("hidden")]: 1 }],
    { $bytes: "AQID", absent: undefined },
    JSON.parse('{"__proto__":{"a":1},"toJSON":2}'),
    JSON.parse('{"__proto__":{"a":1}}'),
    Object.assign([1], { toJSON: () => 2 }),
    Object.assign([1], { index: 0 }),
    Object.create(null),
    [Buffer.from("tea")],
    nested(maxValueDepth),
    ...(await fc.sample(anyValue, { numRuns: 100 })),
  ]) {
    const expected = decodeValue(encodeValue(checkValue(result, "result")));
    assert.deepEqual(await resultsInProcess(), Array(4).fill(expected));
    const json = JSON.stringify(valueToJson(expected));
    for (const operation of ["read", "write"])
      assert.equal(await (await post(operation)).text(), json);
    assert.deepEqual(inputOf(json), expected);
    assert.deepEqual(inputOf(json.replaceAll("$", "\\u0024")), expected);
  }
});

test("a plain result is measured as long as its encoding", async () => {
  const edges = [4, 5, 7, 8, 15, 16, 31, 32].flatMap((bits) =>
    [-1, 0, 1].map((n) => 2 ** bits + n),
  );
  const lengths = edges.filter((edge) => edge < 2 ** 17);
  for (const value of [
    ...edges.flatMap((edge) => [edge, -edge, edge + 0.5]),
    ...lengths.flatMap((n) => ["x".repeat(n), "é😀".repeat(n), Array<null>(n).fill(null)]),
    ...(await fc.sample(
      fc.dictionary(fc.uuid(), fc.option(fc.boolean(), { nil: undefined }), {
        size: "medium",
        noNullPrototype: true,
      }),
      { numRuns: 20 },
    )),
  ]) {
    assert.equal(plainBytes(value), encodeValue(checkValue(value, "result")).length);
  }
});

test("a result that is no value, or too large, is refused", async () => {
  const read = node.get("source", "a").read;
  const deep = nested(maxValueDepth + 1);
  for (result of [[NaN], [undefined], { a: 1n }, new Map(), "\ud800", { "\ud800": 1 }, deep])
    await assert.rejects(read(), { code: "invalid_argument" });
  for (result of [
    "x".repeat(limits.clientPayloadBytesMax),
    Array(limits.valueNodesMax + 1).fill(0),
  ])
    await assert.rejects(read(), { code: "too_large" });
});

test("every caller gets its own copy", async () => {
  const tags = ["tea"];
  result = { tags };
  const results = await resultsInProcess();
  tags.push("gift");
  assert.deepEqual(results, Array(4).fill({ tags: ["tea"] }));
});

test("a repeated call gets its first result", async () => {
  for (result of [["first"], ["second"]])
    assert.equal(await (await post("write", { "idempotency-key": "once" })).text(), '["first"]');
});
