/** The records that a follower keeps unapplied, and the memory that they take. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Tail } from "../../src/replication/copy/tail.ts";

const recordAt = (position: number) => new Uint8Array(100 + (position % 7)).fill(position);

function fill(tail: Tail, first: number, last: number): void {
  for (let position = first; position <= last; position++) tail.push(position, recordAt(position));
}

test("a tail that is filled again gives only its new records", () => {
  const tail = new Tail();
  fill(tail, 1, 100);
  tail.drop(98);
  fill(tail, 101, 102);
  assert.equal(tail.first, 99);
  assert.deepEqual(tail.read(Infinity), [99, 100, 101, 102].map(recordAt));
  tail.drop(Infinity);
  assert.deepEqual([tail.first, tail.read(Infinity)], [Infinity, []]);
});

test("a tail keeps its room through a shipment, and gives it up only when trimmed while empty", () => {
  const tail = new Tail();
  fill(tail, 1, 100);
  const { heapBytes } = tail;
  tail.drop(100);
  assert.equal(tail.heapBytes, heapBytes);
  fill(tail, 101, 101);
  tail.trim();
  assert.deepEqual(tail.read(Infinity), [recordAt(101)]);
  tail.drop(101);
  tail.trim();
  assert.equal(tail.heapBytes, 0);
});
