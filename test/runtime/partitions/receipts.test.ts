/** A batch of deltas is acknowledged by one receipt, which says no more than their `ack`s would. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import type { Replica } from "../../../src/replication/replica.ts";
import { ReplicationReceiver } from "../../../src/runtime/partitions/replication-receiver.ts";
import {
  deferredMsMax,
  OpenBatches,
  OwedReceipts,
  underWayMsMax,
} from "../../../src/runtime/partitions/receipts.ts";
import type { Entity } from "../../../src/state/entity.ts";
import type { ReplicationMessage } from "../../../src/wire/replication-messages.ts";
import { delta as deltaOfSize } from "./support/messages.ts";

const term = { number: 1, process: "a#1" };

function delta(partition: number, defersAck = false): ReplicationMessage["entries"][number] {
  const commit = { entity: "cart/ann", writer: 1, sequence: 1, delta: new Uint8Array(0) };
  const rest = {
    record: undefined,
    after: 0,
    notes: undefined,
    owners: undefined,
    watermark: undefined,
    sync: defersAck,
    defersAck,
  };
  const position = 10 + partition;
  return { partition, message: { type: "delta", term, position, committed: 0, commit, ...rest } };
}

const handover = { partition: 0, message: { type: "handover", term } } as const;

/** One process. Its replica of partition 1 is not steady, and that of 2 cannot apply commits. */
function stage(isWritable = true) {
  const time = new VirtualTime({ seed: 1 });
  const log: string[] = [];
  const sent: ReplicationMessage[] = [];
  const batches = new OpenBatches({ now: () => 0 });
  const replicas = [0, 1, 2, 3].map((partition) => ({
    sleepingBytes: () => undefined,
    follow: () => (partition === 2 ? assert.fail("unreadable") : partition !== 1),
    acknowledged: (from: string, { position }: { position: number }) => {
      log.push(`${from} holds ${position}`);
      return [];
    },
  }));
  const receipts = new OwedReceipts(time.timers, (to) => {
    sent.push({ entries: [], receipts: receipts.take(to) });
  });
  const send = (entries: ReplicationMessage["entries"]) => ({
    entries,
    batch: batches.open("b#1", entries),
  });
  const receiver = new ReplicationReceiver({
    replicas: replicas as unknown as Replica<Entity>[],
    batches,
    deliver: (_from, partition, { type }) => log.push(`${type} ${partition}`),
    followed: (partition) => log.push(`followed ${partition}`),
    receipts,
    disk: { isWritable },
    perform: (_partition, effects) => assert.deepEqual(effects, []),
    failed: (_partition, error) => assert.ifError(error),
    confirmedPieces: (by) => log.push(`${by} confirms pieces`),
    stamped: () => undefined,
  });
  return { time, log, sent, batches, receiver, send };
}

test("a receipt acknowledges the deltas that were followed, and leaves the others to their replicas", () => {
  const [primary, follower] = [stage(), stage()];
  const entries = [delta(0), delta(1), handover, delta(2), delta(3)];
  follower.receiver.receive("a#1", primary.send(entries), 0);
  assert.deepEqual(follower.log, ["followed 0", "delta 1", "handover 0", "delta 2", "followed 3"]);
  assert.equal(follower.sent.length, 1);
  primary.receiver.receive("b#1", follower.sent[0]!, 0);
  assert.deepEqual(primary.log, ["b#1 holds 10", "b#1 holds 13"]);
});

test("a batch of pieces gets a receipt too", () => {
  const [primary, follower] = [stage(), stage()];
  const message = { type: "piece", image: 0, index: 0, entities: [], log: [] } as const;
  const entries = [{ partition: 0, message: { ...message, rest: undefined } }];
  follower.receiver.receive("a#1", primary.send(entries), 0);
  primary.receiver.receive("b#1", follower.sent[0]!, 0);
  assert.deepEqual(primary.log, ["b#1 confirms pieces"]);
});

test("a receipt says nothing of a batch that was lost, of another process, or of an earlier link", () => {
  const { batches, receiver, log } = stage();
  const receiptFor = (batch = 0) => ({
    entries: [],
    receipts: [{ batch, except: [] }],
  });
  const lost = batches.open("b#1", [delta(0)]);
  const arrived = batches.open("b#1", [delta(3)]);
  receiver.receive("c#1", receiptFor(arrived), 0);
  receiver.receive("b#1", receiptFor(arrived), 0);
  receiver.receive("b#1", receiptFor(lost), 0);
  const cut = batches.open("b#1", [delta(1)]);
  batches.drop("b#1");
  batches.open("b#1", [delta(2)]);
  receiver.receive("b#1", receiptFor(cut), 0);
  assert.deepEqual(log, ["b#1 holds 13"]);
});

test("entries without a batch number get no receipt", () => {
  const { receiver, log, sent } = stage();
  receiver.receive("a#1", { entries: [delta(0), delta(3)] }, 0);
  assert.deepEqual(log, ["delta 0", "delta 3"]);
  assert.deepEqual(sent, []);
});

test("a receipt waits while all answers wait for disks, and no longer than its limit", async () => {
  const { receiver, sent, time } = stage();
  const receipted = () =>
    sent.splice(0).flatMap(({ receipts }) => receipts!.map(({ batch }) => batch));
  const receive = (batch: number, ...entries: ReplicationMessage["entries"]) =>
    receiver.receive("a#1", { entries, batch }, 0);
  receive(1, delta(0, true));
  receive(2, delta(3, true));
  assert.deepEqual(receipted(), []);
  receive(3, delta(0, true), delta(3));
  assert.deepEqual(receipted(), [1, 2, 3]);
  receive(4, delta(0, true));
  receiver.receive("a#1", { entries: [handover] }, 0);
  assert.deepEqual(receipted(), [4]);
  receive(5, delta(0, true));
  await time.sleep(deferredMsMax - 1);
  assert.deepEqual(receipted(), []);
  await time.sleep(2);
  assert.deepEqual(receipted(), [5]);
});

test("a follower without a working disk defers no receipt", () => {
  const { receiver, sent } = stage(false);
  receiver.receive("a#1", { entries: [delta(0, true)], batch: 1 }, 0);
  assert.equal(sent.length, 1);
});

test("a batch is under way while receipts keep coming, and may be lost once they stop", () => {
  let now = 0;
  const batches = new OpenBatches({ now: () => now });
  const first = batches.open("b#1", [delta(0)]);
  batches.open("b#1", [delta(1)]);
  const underWay = () => [0, 1, 2].filter((partition) => batches.isUnderWay("b#1", partition));
  now += underWayMsMax - 1;
  assert.deepEqual(underWay(), [0, 1]);
  batches.close("b#1", first!);
  now += underWayMsMax - 1;
  assert.deepEqual(underWay(), [1]);
  now += 100;
  assert.deepEqual(underWay(), []);
});

test("a large batch is under way for as long as a thin link needs for it", () => {
  let now = 0;
  const batches = new OpenBatches({ now: () => now });
  batches.open("b#1", [{ partition: 0, message: deltaOfSize(600_000) }]);
  now += 4 * underWayMsMax;
  assert.equal(batches.isUnderWay("b#1", 0), true);
  now += underWayMsMax;
  assert.equal(batches.isUnderWay("b#1", 0), false);
});
