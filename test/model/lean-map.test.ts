import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { LeanMap } from "../../src/model/lean-map.ts";

const step = fc.record({
  action: fc.constantFrom("set", "set", "delete", "next"),
  key: fc.constantFrom("a", "b", "c", undefined),
});

test("a lean map acts like a Map, also while it is iterated", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const [lean, map] = [new LeanMap<unknown, object>(), new Map<unknown, object>()];
      const [own, model] = [lean[Symbol.iterator](), map[Symbol.iterator]()];
      for (const [at, { action, key }] of steps.entries()) {
        if (action === "next") assert.deepEqual(own.next().value, model.next().value);
        else for (const one of [lean, map]) one[action](key, { at });
        assert.deepEqual(lean.get(key), map.get(key));
        const visited: unknown[] = [];
        lean.forEach((value, name) => visited.push([name, value]));
        assert.deepEqual(visited, [...map]);
      }
    }),
    { numRuns: 500 },
  );
});
