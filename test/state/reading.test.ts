import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { sameValue } from "../../src/codec/same-value.ts";
import type { Value } from "../../src/model/value.ts";
import { LayeredMap } from "../../src/state/crdt/layered-map.ts";
import { storeValue } from "../../src/state/crdt/stored-value.ts";
import { copyOf } from "../../src/model/copy-value.ts";
import { Entity } from "../../src/state/entity.ts";
import { changesOf, name, perform, turn, writers, type TurnDraft } from "./histories.ts";

function assertSizes({ live }: TurnDraft): void {
  for (const map of [live.lines, live.groups, live.deep, live.deep.at("a")])
    assert.equal(map.size, [...map.keys()].length);
}

test("the size of a nested map is the number of its keys, through tombstones and clones", async () => {
  const changes = changesOf([12, 12, 14, 14, 15, 16, 17, 18, 19, 19, 20]);
  const turns = fc.array(fc.tuple(fc.constantFrom(...writers), changes, fc.boolean()), {
    minLength: 10,
  });
  await fc.assert(
    fc.property(turns, (script) => {
      const entity = Entity.create(name);
      const clones: Entity[] = [];
      for (const [writer, each, isCloned] of script) {
        if (isCloned) clones.push(entity.clone());
        turn(entity, writer, 1, (draft) => {
          for (const change of each) {
            perform(draft, entity, change);
            assertSizes(draft);
          }
        });
      }
      for (const clone of clones) turn(clone, writers[0], 1, assertSizes);
    }),
  );
});

test("a nested map that grows is counted only once", (t) => {
  const entity = Entity.create(name);
  const walks = (["entries", "keys"] as const).map((way) =>
    t.mock.method(LayeredMap.prototype, way),
  );
  for (let count = 1; count <= 20; count += 1) {
    turn(entity, writers[0], 1, ({ live }) => {
      live.lines.at(String(count)).add(1);
      assert.equal(live.lines.size, count);
    });
  }
  assert.equal(walks.flatMap(({ mock }) => mock.calls).length, 1);
});

test("a copy is plain data of its own, in which any change is noticed", () => {
  const input = { ["__proto__"]: { n: 1 }, list: [{ n: 1 }], bytes: Uint8Array.of(1), none: null };
  const stored = storeValue({ ...input, [Symbol("no data")]: {} }, "value");
  const changes: ((copy: typeof input) => unknown)[] = [
    (copy) => (copy.__proto__.n = 2),
    (copy) => (copy.list[0]!.n = 2),
    (copy) => copy.list.pop(),
    (copy) => copy.bytes.fill(2),
    (copy) => Object.assign(copy, { more: undefined }),
    (copy) => Reflect.deleteProperty(Object.assign(copy, { other: null }), "none"),
  ];
  for (const change of changes) {
    const copy = copyOf(stored) as typeof input;
    assert.deepEqual([copy, structuredClone(copy)], [input, input]);
    assert.ok(sameValue(stored, Object.fromEntries<Value>(Object.entries(copy).reverse())));
    change(copy);
    assert.equal(sameValue(stored, copy), false);
  }
});
