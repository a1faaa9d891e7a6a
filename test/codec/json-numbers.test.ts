import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { inputOf as inputOfWord } from "../../src/cli/values.ts";
import { checkJsonNumbers } from "../../src/codec/json-numbers.ts";
import { inputOf, inputOfQuery } from "../../src/gateway/json.ts";

test("numbers as people and other languages write them are accepted", () => {
  for (const json of [
    ...["0.1", "19.99", "-0", "0e999", "1.10", "9007199254740992", "1152921504606847000"],
    ...["1000000000000000000000000", "1.0E+308", "4.9E-324", "0.10000000000000001"],
    ...["6.0221407599999999e+23", "0.10000000000000000555", "1.500000000000000000000000"],
  ]) {
    assert.doesNotThrow(() => checkJsonNumbers(json), json);
  }
});

test("a number that would become another is refused, wherever it stands", () => {
  for (const number of [
    ...["912345678901234567", "-9007199254740993", "9007199254740993.0", "1152921504606846976"],
    ...["9.12345678901234567e17", "0.1234567890123456789", "1e400", "-1E+400", "1e-400"],
  ]) {
    for (const json of [number, `{"a\\\\":["\\"",${number}]}`]) {
      const says = (error: Error): boolean => error.message.endsWith(`as a string, "${number}"`);
      assert.throws(() => checkJsonNumbers(json), says, json);
    }
  }
});

test("whatever JSON.stringify writes is accepted, digits in strings too", async () => {
  const text = fc.string({ unit: fc.constantFrom('"', "\\", "912345678901234567", "e400", ",") });
  const part = fc.oneof(fc.double(), fc.maxSafeInteger(), text, fc.dictionary(text, fc.double()));
  await fc.assert(fc.property(fc.array(part), (value) => checkJsonNumbers(JSON.stringify(value))));
});

test("a whole number is accepted exactly if it reads back digit for digit", async () => {
  await fc.assert(
    fc.property(fc.bigInt(2n ** 52n, 2n ** 58n), (whole) => {
      const check = (): void => checkJsonNumbers(String(whole));
      if (String(Number(whole)) === String(whole)) check();
      else assert.throws(check);
    }),
  );
});

test("a very long text or number is checked, and is not repeated in the message", () => {
  const text = JSON.stringify('"1'.repeat(500_000));
  assert.throws(
    () => checkJsonNumbers(`[${text},0.1${"0".repeat(500_000)}1]`),
    (error: Error) => error.message.length < 200,
  );
});

test("bodies, queries and the command line refuse such numbers, and ignore a byte-order mark", () => {
  const id = "912345678901234567";
  assert.throws(() => inputOf(`{"id":${id}}`), { code: "invalid_argument" });
  assert.throws(() => inputOfQuery(`input=${id}`), { code: "invalid_argument" });
  assert.throws(() => inputOfWord(id), /in a shell: '"912345678901234567"'/);
  for (const read of [inputOf, inputOfWord]) assert.deepEqual(read(`\uFEFF["${id}"]`), [id]);
});

test("an argument that is nearly JSON is a string, with a warning", () => {
  const warned: string[] = [];
  const inputs = ["{id:1}", "tea", "[1]"].map((word) =>
    inputOfWord(word, { comment: () => warned.push(word) }),
  );
  assert.deepEqual(inputs, ["{id:1}", "tea", [1]]);
  assert.deepEqual(warned, ["{id:1}"]);
});
