/** What waits, and how long, on a node that has read its disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RestartRecovery } from "../../../src/runtime/cluster/restart-recovery.ts";
import { placementOf } from "../../../src/ring/placement.ts";

const members = ["a", "b", "c"].map((id) => ({ id, boot: 1, address: id, zone: "", weight: 1 }));

/** Of the node a, at the time 1,000. */
function start(partitionCount: number, { readMs = 0, isRestored = true, minNodes = 1 } = {}) {
  const placed = (count: number) =>
    placementOf(members.slice(0, count), { partitionCount, replicas: 3 });
  const world = {
    now: 1_000,
    ledCount: 0,
    partitionCount,
    placement: placed(1),
    exists: isRestored,
    back: "",
  };
  const owner = { node: "a", cluster: "", partitionCount, lives: [], members: members.slice(1) };
  const recovery = new RestartRecovery({
    clock: { now: () => world.now },
    routes: world,
    bootstrap: world,
    peers: { hasSpoken: (node) => world.back.includes(node) },
    settings: { minNodes },
    disk: { readMs, isRestored, owner },
  });
  const at = (now: number, changes: Partial<typeof world> = {}): RestartRecovery => {
    Object.assign(world, { now }, changes);
    return recovery;
  };
  return { at, placed, isOpen: (now: number, ledCount: number) => at(now, { ledCount }).isOpen };
}

test("clients come in when every partition is led, and stay welcome", () => {
  const { isOpen } = start(4);
  assert.deepEqual([isOpen(1_500, 3), isOpen(1_600, 4), isOpen(1_700, 2)], [false, true, true]);
});

test("they wait while more and more are led, but not for the last ones", () => {
  const { isOpen } = start(64);
  assert.deepEqual([isOpen(3_900, 1), isOpen(6_800, 2), isOpen(9_700, 2)], [false, false, false]);
  assert.ok(isOpen(9_800, 2));
});

test("they come in after half a minute in any case", () => {
  const { isOpen } = start(64);
  for (let second = 2; second <= 30; second++) assert.ok(!isOpen(second * 1_000, second));
  assert.ok(isOpen(31_000, 31));
});

test("they wait for `minNodes`, and for others that may still be gathering", () => {
  const { at } = start(4, { minNodes: 2 });
  assert.ok(!at(10_000).isOpen && !at(11_000, { back: "b" }).isOpen);
  assert.deepEqual([at(18_900).isOpen, at(19_000).isOpen], [false, true]);
});

test("a node with a blank disk lets nobody in before the others lead, and holds back nothing else", () => {
  const { at } = start(4, { isRestored: false, readMs: 1_000 });
  const { isOpen, isGathering, isRush } = at(20_000);
  assert.deepEqual(
    [isOpen, isGathering, isRush, at(20_000).holdsCopies(true)],
    [false, false, false, false],
  );
  assert.ok(!at(24_000, { exists: true }).isOpen);
  assert.ok(at(25_000, { ledCount: 4 }).isOpen);
});

test("elections wait until all are back and placed, or most partitions are led", () => {
  const { at, placed } = start(4, { readMs: 1_000 });
  assert.ok(at(1_100).holdsTicks(false));
  assert.ok(at(1_200, { back: "bc", placement: placed(2) }).isGathering);
  assert.ok(!at(1_300, { placement: placed(3) }).isGathering);
  assert.ok(!start(4, { readMs: 1_000 }).at(1_100, { ledCount: 3 }).isGathering);
});

test("they wait for each further node twice as long as reading took, five seconds at most", () => {
  const { at } = start(4, { readMs: 1_000 });
  assert.deepEqual([at(2_900).isGathering, at(3_000).isGathering], [true, false]);
  assert.ok(at(9_000, { back: "b" }).isGathering);
  assert.ok(!at(11_000).holdsTicks(false));
  assert.ok(!start(4, { readMs: 60_000 }).at(6_000).isGathering);
});

test("no election is given up while others are being won", () => {
  const { at } = start(4, { readMs: 5_000 });
  assert.ok(at(2_000, { back: "bc", ledCount: 3 }).holdsTicks(false));
  assert.ok(!at(3_500).holdsTicks(false));
  assert.ok(!at(3_600, { ledCount: 4 }).holdsTicks(false));
});

test("whole copies and the timeouts of primaries wait for the calls that have piled up", () => {
  const { at } = start(4, { readMs: 2_000 });
  const held = (recovery: RestartRecovery) => [
    recovery.holdsCopies(false),
    recovery.holdsCopies(true),
    recovery.holdsTicks(true),
  ];
  assert.deepEqual(held(at(2_000, { ledCount: 3 })), [true, true, true]);
  assert.deepEqual(held(at(3_000, { ledCount: 4 })), [false, true, true]);
  assert.deepEqual(held(at(7_000)), [false, false, false]);
});
