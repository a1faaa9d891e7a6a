import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { isArrayBuffer, isError, isPlainObject, isSet } from "../../src/model/any-realm.ts";

/** Both as this realm makes it and as another does. */
function everywhere(source: string): readonly unknown[] {
  // eslint-disable-next-line no-eval -- the same source has to run in both realms
  return [runInNewContext(source), (0, eval)(source)];
}

test("objects are told apart by what they are, whichever realm made them", () => {
  const kinds = { isError, isArrayBuffer, isSet, isPlainObject };
  const objects: readonly (readonly [source: string, kind: keyof typeof kinds | undefined])[] = [
    ["new TypeError('x')", "isError"],
    ["new (class Mine extends Error {})()", "isError"],
    ["new ArrayBuffer(1)", "isArrayBuffer"],
    ["new Set([1])", "isSet"],
    ["({ a: 1 })", "isPlainObject"],
    ["({ constructor: 1, hasOwnProperty: 2 })", "isPlainObject"],
    ["Object.create(null)", "isPlainObject"],
    ["new (class Mine {})()", undefined],
    ["Object.create({ a: 1 })", undefined],
    ["new Map()", undefined],
    ["[1]", undefined],
    ["null", undefined],
    ["'Error'", undefined],
  ];
  for (const [source, kind] of objects) {
    for (const value of everywhere(source)) {
      const found = Object.entries(kinds).flatMap(([name, is]) => (is(value) ? [name] : []));
      assert.deepEqual(found, kind === undefined ? [] : [kind], source);
    }
  }
  assert.ok(isError(AbortSignal.abort().reason));
});
