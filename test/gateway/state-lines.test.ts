/** Keys as lines of JSON: out and in again, and what people make of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { entryOf, lineOf } from "../../src/features/backup/lines/state-lines.ts";
import type { StateEntry } from "../../src/features/backup/state-entry.ts";
import { anyValue } from "../codec/values.ts";
import { caseCount } from "../support/is-thorough.ts";

const time = fc.integer({ min: 0, max: 4e12 });
const name = fc.stringMatching(/^[a-z]{1,8}$/);
const timer = fc.record(
  {
    id: name,
    handler: name,
    at: time,
    every: fc.integer({ min: 1_000, max: 1e9 }),
    input: anyValue,
    principal: name,
  },
  { requiredKeys: ["id", "handler", "at"], noNullPrototype: true },
);
const entry: fc.Arbitrary<StateEntry> = fc.record(
  {
    function: name,
    key: fc.string({ minLength: 1 }),
    state: fc.dictionary(name, anyValue, { noNullPrototype: true }),
    timers: fc.array(timer, { minLength: 1, maxLength: 3 }),
    expiresAt: time,
    changedAt: time,
  },
  { requiredKeys: ["function", "key", "state", "changedAt"], noNullPrototype: true },
);

test("every key is the same after it was a line, whatever the order of its properties", async () => {
  await fc.assert(
    fc.property(entry, (one) => {
      const line = lineOf(one);
      assert.ok(!/[\n\r]/.test(line));
      assert.deepEqual(entryOf(line), one);
      const turned = Object.entries(JSON.parse(line) as object).reverse();
      assert.deepEqual(entryOf(JSON.stringify(Object.fromEntries(turned))), one);
    }),
    { numRuns: caseCount(300) },
  );
});

test("an image is the same after it was a line", () => {
  const image = { function: "cart", key: "ann", image: Uint8Array.of(1, 2, 255), pendingSends: 2 };
  assert.deepEqual(entryOf(lineOf(image)), image);
});

test("numbers read the same in any notation, or are refused", () => {
  const numberIn = (text: string): unknown =>
    (entryOf(`{"function":"f","key":"k","state":{"n":${text}}}`) as StateEntry).state["n"];
  for (const [text, value] of [
    ["1.5e3", 1_500],
    ["12.0", 12],
    ["-0", 0],
    ["1152921504606847000", 2 ** 60],
    ["9007199254740992", 2 ** 53],
    ['"12345678901234567"', "12345678901234567"],
  ] as const) {
    assert.equal(numberIn(text), value);
  }
  for (const text of ["12345678901234567", "-9007199254740993", "1,5", "NaN", "0x10", "+1", ".5"])
    assert.throws(
      () => numberIn(text),
      /^LatticeError: (it is not valid JSON|-?\d+ has more digits)/,
    );
});

test("a number that would become another is refused in any notation, and in a line of any length", () => {
  const filler = "x".repeat(200_000);
  for (const number of ["912345678901234567", "9007199254740993.0", "1e-400"]) {
    const line = `{"function":"f","key":"k","state":{"a":"${filler}","n":${number}}}`;
    assert.throws(() => entryOf(line), /write it as a string/);
  }
});

test("what is wrong in a line is said", () => {
  const known = '"function":"f","key":"k","state":{}';
  for (const [line, says] of [
    ["{", /it is not valid JSON: .*JSON/],
    ["[]", /it is a list: write each key on a line/],
    ["7", /it must be an object, got 7/],
    ['{"function":"f","key":"k"}', /state must be an object, got undefined/],
    [
      `{${known},"changedAt":1798113600000}`,
      /changedAt must be a time with its time zone.*got 1798/,
    ],
    [`{${known},"expiresAt":"24.12.2026"}`, /expiresAt must be a time with its time zone/],
    [`{${known},"timers":[{"at":null}]}`, /at of a timer must be a time/],
    [`{${known},"timers":{}}`, /timers must be a list of objects/],
    ['{"function":"f","key":"k","image":"AQID"}', /image must be bytes in base64/],
  ] as const) {
    assert.throws(() => entryOf(line), says, line);
  }
  assert.deepEqual(entryOf(`{${known},"timers":null,"expiresAt":null,"changedAt":null}`), {
    function: "f",
    key: "k",
    state: {},
  });
});
