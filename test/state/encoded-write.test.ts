/** A follower leaves larger values encoded, and yet holds what its primary holds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { decodeValue, encodeValue } from "../../src/codec/value-bytes.ts";
import { crdt } from "../../src/definition/kinds.ts";
import { maxValueDepth, type Value } from "../../src/model/value.ts";
import { entriesOf, type CellEntry } from "../../src/state/crdt/cell-entry.ts";
import { Draft } from "../../src/state/draft.ts";
import { EncodedWrite } from "../../src/state/encoding/encoded-write.ts";
import { LazyCell } from "../../src/state/encoding/lazy-cell.ts";
import { Entity } from "../../src/state/entity.ts";
import { plainOf } from "../../src/state/plain.ts";
import { anyValue } from "../codec/values.ts";
import { name, onTheWire } from "./histories.ts";

const shape = { latest: crdt.register<Value>(null) };
const padding = "x".repeat(130);
const numbers = [1, -1, 200, -100, 4e4, -3e4, 3e9, -2e9, 0.5, 1.7e308];
const sample = { padding, numbers: [...numbers, ...numbers], rest: [null, true, false, {}, ""] };

function write(entity: Entity, value: Value, writer = 1): ReturnType<typeof onTheWire> {
  const draft = new Draft({ entity, shape, writer, hybridTime: 1 });
  draft.live.latest.set(value);
  const commit = draft.finish()!;
  entity.apply(commit);
  return onTheWire(commit);
}

test("a follower decodes a value only when it is read, and keeps no part of the frame", () => {
  const [primary, follower] = [Entity.create(name), Entity.create(name)];
  for (const value of [[sample], sample]) {
    const commit = write(primary, value);
    follower.apply(commit);
    commit.delta.fill(0);
  }
  assert.deepEqual(follower.pack(), primary.pack());
  const [, cell] = follower.contents.entries(false)[0]!;
  assert.ok(cell instanceof LazyCell && cell.encoded !== undefined);
  assert.deepEqual(plainOf(follower, shape), { latest: sample });
});

test("concurrent values stay encoded, so that a merge does not decode both sides of a split", () => {
  const merged = Entity.create(name);
  for (const writer of [3, 1]) merged.apply(write(Entity.create(name), [writer, sample], writer));
  const [, cell] = merged.contents.entries(false)[0]!;
  assert.deepEqual(
    entriesOf(cell as CellEntry).map((one) => one instanceof LazyCell && one.encoded !== undefined),
    [true, true],
  );
  assert.deepEqual(plainOf(merged, shape), { latest: [3, sample] });
});

test("any values, also concurrent ones, have the same bytes and size on a follower", async () => {
  await fc.assert(
    fc.property(anyValue, anyValue, (one, other) => {
      const [primary, fork, follower] = [
        Entity.create(name),
        Entity.create(name),
        Entity.create(name),
      ];
      follower.apply(write(primary, [padding, one]));
      assert.deepEqual(follower.pack(), primary.pack());
      follower.apply(write(fork, [other, padding], 3));
      primary.merge(fork);
      assert.deepEqual(follower.pack(), primary.pack());
      assert.deepEqual(plainOf(follower, shape), plainOf(primary, shape));
    }),
  );
});

test("no value stays encoded that could not be decoded later", () => {
  const entity = Entity.create(name);
  write(entity, 1);
  const [field] = entity.contents.entries(false)[0]!;
  const stays = (bytes: Uint8Array): boolean => EncodedWrite.of([field], [], bytes) !== undefined;
  const whole = encodeValue(sample);
  assert.ok(stays(whole));
  for (let at = 0; at < whole.length; at++) {
    assert.ok(!stays(whole.subarray(0, at)));
    for (let byte = 0; byte < 256; byte++) {
      const damaged = whole.with(at, byte);
      if (stays(damaged)) decodeValue(damaged);
    }
  }
  let deep: Value = padding;
  for (let depth = 0; depth <= maxValueDepth; depth++) deep = [deep];
  assert.ok(!stays(encodeValue(deep)));
});
