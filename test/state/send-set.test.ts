/** A set of sends behaves like a sorted list, also when it is large. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { OutboxEntry } from "../../src/state/envelope/outbox.ts";
import { SendSet } from "../../src/state/envelope/send-set.ts";
import { compareSends, type SendId } from "../../src/state/envelope/send.ts";

const input = new Uint8Array(0);
const keyOf = ({ writer, number }: SendId): number => writer * 1e6 + number;

function sendOf(writer: number, number: number): OutboxEntry {
  return { writer, number, hybridTime: number, functionName: "f", key: "k", operation: "o", input };
}

function assertSame(actual: readonly OutboxEntry[], expected: readonly OutboxEntry[]): void {
  assert.equal(actual.length, expected.length);
  assert.ok(actual.every((send, at) => send === expected[at]));
}

/** Adds or removes `count` sends of one writer, whose numbers are `stride` apart. */
const run = fc.record({
  adds: fc.boolean(),
  writer: fc.integer({ min: 1, max: 2 }),
  start: fc.nat(1_500),
  count: fc.constantFrom(1, 2, 40, 700, 1_500),
  stride: fc.constantFrom(1, -1, 7, 611),
  pick: fc.nat(),
});

test("every version of a set agrees with a sorted list, and knows what it adds to any other", async () => {
  const property = fc.property(fc.array(run, { maxLength: 14, size: "max" }), (runs) => {
    const model = new Map<number, OutboxEntry>();
    let set = SendSet.empty;
    const versions = [{ set, list: [] as OutboxEntry[] }];
    for (const { adds, writer, start, count, stride, pick } of runs) {
      for (let index = 0; index < count; index++) {
        const send = sendOf(writer, (1_500 + start + index * stride) % 1_500);
        const known = model.get(keyOf(send));
        assert.equal(set.get(send), known);
        const next = adds ? set.with(send) : set.without(send);
        assert.equal(next === set, adds === (known !== undefined));
        set = next;
        if (adds) model.set(keyOf(send), known ?? send);
        else model.delete(keyOf(send));
      }
      const list = [...model.values()].sort(compareSends);
      assert.equal(set.count, list.length);
      const first = list.find((send) => send.writer === writer);
      assert.equal(set.firstOf(writer), first);
      const [now, earlier] = [{ set, list }, versions[pick % versions.length]!];
      for (const [one, other] of [
        [now, earlier],
        [earlier, now],
      ] as const) {
        const shared = new Set(other.list.map(keyOf));
        const added = one.list.filter((send) => !shared.has(keyOf(send)));
        assertSame(one.set.addedSince(other.set), added);
        assertSame([...one.set], one.list);
      }
      versions.push(now);
    }
  });
  await fc.assert(property, { numRuns: 20, seed: 1 });
});

test("a large set that loses its sends one by one ends as the empty set", () => {
  const sends = Array.from({ length: 2_000 }, (_, number) => sendOf(1, number));
  let set = sends.reduce((all, send) => all.with(send), SendSet.empty);
  for (const send of sends) {
    assert.equal(set.firstOf(1), send);
    set = set.without(send);
  }
  assert.equal(set, SendSet.empty);
});
