import assert from "node:assert/strict";
import { test } from "node:test";
import { Lane } from "../../../src/runtime/outbox/lane.ts";
import { LoggedSends } from "../../../src/runtime/outbox/logged-sends.ts";
import { EntityAddress } from "../../../src/runtime/turns/entity-address.ts";
import type { OutboxEntry } from "../../../src/state/envelope/outbox.ts";
import { SendSet } from "../../../src/state/envelope/send-set.ts";

/** A lane with the calls 1, 2, 3 …, of which `discarded` has left the outbox. */
function laneOf(calls: readonly Partial<OutboxEntry>[], discarded = 0) {
  const sender = {
    name: "till/1",
    partition: 0,
    pending: SendSet.empty,
    bytes: 0,
    digest: 0,
    isDropped: false,
    callerOf: () => "till",
    logged: new LoggedSends(),
    holds: (call: OutboxEntry): boolean => sender.pending.has(call),
  };
  const lane = new Lane(sender, new EntityAddress("ledger", "all", 0));
  const send = { functionName: "ledger", key: "all", operation: "book", input: new Uint8Array() };
  for (const [at, call] of calls.entries()) {
    const entry = { ...send, writer: 2, number: at + 1, hybridTime: at, ...call };
    lane.add(entry);
    if (entry.number !== discarded) sender.pending = sender.pending.with(entry);
  }
  return lane;
}

const numbersOf = (calls: readonly OutboxEntry[]): number[] => calls.map(({ number }) => number);

function deliverAll(lane: ReturnType<typeof laneOf>): number[][] {
  const delivery = lane.next();
  if (delivery === undefined) return [];
  lane.advance(delivery, delivery.length, delivery.length);
  return [numbersOf(delivery), ...deliverAll(lane)];
}

test("a batch ends before another writer's call, a discarded call and a large one", () => {
  assert.deepEqual(deliverAll(laneOf([{}, {}, { writer: 4 }])), [[1, 2], [3]]);
  assert.deepEqual(deliverAll(laneOf([{}, {}, {}, {}], 2)), [[1], [3, 4]]);
  assert.deepEqual(deliverAll(laneOf([{}, { input: new Uint8Array(600_000) }, {}])), [
    [1],
    [2],
    [3],
  ]);
});

test("after a lost answer, the first call travels alone and the others stay in doubt", () => {
  const lane = laneOf([{}, {}, {}]);
  lane.advance(lane.next()!, 0, 3);
  const retry = lane.next()!;
  assert.deepEqual([numbersOf(retry), lane.isInDoubt], [[1], true]);
  lane.advance(retry, 1, 0);
  const rest = lane.next()!;
  assert.deepEqual([numbersOf(rest), lane.isInDoubt], [[2, 3], true]);
});

test("a single call whose answer was lost is not in doubt, so a split need not hold it up", () => {
  const lane = laneOf([{}]);
  lane.advance(lane.next()!, 0, 1);
  assert.equal(lane.isInDoubt, false);
});
