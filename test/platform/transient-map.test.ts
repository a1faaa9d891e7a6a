import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { TransientMap } from "../../src/platform/transient-map.ts";

/** Few and far numbers, of which many share a place. */
const id = fc.oneof(
  fc.nat(200),
  fc.integer({ min: 0, max: 40 }).map((n) => n * 2 ** 18),
  fc.nat(),
);
const step = fc.record({ id, isKept: fc.boolean() });

test("it holds what a Map holds", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 600 }), (steps) => {
      const table = new TransientMap<number | string, string>();
      const map = new Map<number | string, string>();
      for (const [at, { id, isKept }] of steps.entries()) {
        if (isKept) {
          table.set(id, String(at));
          map.set(id, String(at));
        } else {
          const known = [...map.keys()][at % (map.size + 1)] ?? id;
          table.delete(known);
          map.delete(known);
        }
        assert.equal(table.size, map.size);
      }
      for (const [id, value] of map) assert.equal(table.get(id), value);
      for (const { id } of steps) assert.equal(table.get(id), map.get(id));
      assert.deepEqual(table.values().toSorted(), [...map.values()].toSorted());
    }),
    { seed: 7, numRuns: 300 },
  );
});
