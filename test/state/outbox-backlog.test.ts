/** An outbox behaves like a sorted list, but a change does not walk the calls that wait in it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Outbox, sendBytes, type OutboxEntry } from "../../src/state/envelope/outbox.ts";
import { compareSends, isSameSend, type SendRequest } from "../../src/state/envelope/send.ts";

function entry(writer: number, number: number, hybridTime = number): OutboxEntry {
  const input = new Uint8Array(number % 5);
  const key = `k${number % 3}`;
  return { writer, number, hybridTime, functionName: "shop", key, operation: "sell", input };
}

const keyOf = ({ key }: SendRequest): string => key;
const bytesOf = (list: OutboxEntry[]): number => list.reduce((sum, e) => sum + sendBytes(e), 0);

test("an outbox and its clones agree with sorted lists after any changes", async () => {
  const step = fc.tuple(fc.boolean(), fc.nat(2), fc.nat(20), fc.nat(5), fc.nat());
  const property = fc.property(fc.array(step, { maxLength: 200, size: "max" }), (steps) => {
    const outbox = new Outbox();
    let list: OutboxEntry[] = [];
    const past = [{ clone: outbox.clone(), list }];
    for (const [adds, writer, number, time, pick] of steps) {
      const sent = entry(writer, number, time);
      const known = list.find((e) => isSameSend(e, sent));
      assert.equal(outbox.get(sent), known);
      if (adds) outbox.add(sent);
      else outbox.remove(sent);
      list = list.filter((e) => e !== known);
      if (adds) list = [...list, known ?? sent].sort(compareSends);
      assert.deepEqual(
        [outbox.entries, outbox.count, outbox.bytes],
        [list, list.length, bytesOf(list)],
      );
      const group = list.filter(({ key }) => key === sent.key);
      const load = group.length === 0 ? undefined : { count: group.length, bytes: bytesOf(group) };
      assert.deepEqual(outbox.loadsBy(keyOf).get(sent.key), load);
      const numbers = list.filter((e) => e.writer === writer).map((e) => e.number);
      assert.equal(outbox.pending.firstOf(writer)?.number ?? Infinity, Math.min(...numbers));
      const earlier = past[pick % past.length]!;
      assert.deepEqual(earlier.clone.entries, earlier.list);
      const added = list.filter((e) => !earlier.list.some((old) => isSameSend(old, e)));
      assert.deepEqual(outbox.pending.addedSince(earlier.clone.pending), added);
      past.push({ clone: outbox.clone(), list });
    }
  });
  await fc.assert(property, { numRuns: 50, seed: 1 });
});

/** Counts how often the outbox reads its entries while 1,000 calls pass through it. */
function readsWith(backlog: number): number {
  let reads = 0;
  const counted = (sequence: number): OutboxEntry =>
    new Proxy(entry(7, sequence * 1_024), {
      get(target, name: keyof OutboxEntry) {
        reads += 1;
        return target[name];
      },
    });
  const outbox = new Outbox();
  for (let at = 0; at < backlog; at++) outbox.add(counted(at));
  reads = 0;
  for (let at = 0; at < 1_000; at++) {
    const before = outbox.clone();
    outbox.add(counted(backlog + at));
    outbox.remove(outbox.pending.firstOf(7)!);
    outbox.loadsBy(keyOf);
    assert.equal(outbox.pending.addedSince(before.pending).length, 1);
  }
  return reads;
}

test("thirty times the backlog takes less than three times the work", () => {
  const [few, many] = [readsWith(33), readsWith(1_000)];
  assert.ok(many < 3 * few, `${many} reads against ${few}`);
});
