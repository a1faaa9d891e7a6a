/** Snapshots whose entities are on disk, from one process's queue to another's replica. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { ImageAssembly } from "../../../src/runtime/partitions/image-pieces.ts";
import { ReplicationReceiver } from "../../../src/runtime/partitions/replication-receiver.ts";
import {
  ReplicationSender,
  pauseMsMax,
} from "../../../src/runtime/partitions/replication-sender.ts";
import { receiptMsMax } from "../../../src/runtime/partitions/piece-window.ts";
import type { OutgoingEntry } from "../../../src/runtime/partitions/send-queue.ts";
import { Entity } from "../../../src/state/entity.ts";
import type { ImageEntity, PartitionMessage } from "../../../src/wire/replication-messages.ts";
import { delta, snapshotOf } from "./support/messages.ts";

const peer = "b#1";
const keyBytes = 20_000;

class Sender {
  readonly time = new VirtualTime({ seed: 1 });
  readonly sent: OutgoingEntry[] = [];
  readonly failures: unknown[] = [];
  readCount = 0;
  pinCount = 0;
  isBehind = false;
  /** Whether the receiver confirms each batch at once. */
  confirms = true;
  /** The number of batches that the link still takes. */
  #room = 0;
  readonly outgoing = new ReplicationSender({
    timers: this.time.timers,
    roomFor: () => (this.#room > 0 ? "room" : "full"),
    send: (_to, entries) => {
      this.#room -= 1;
      this.sent.push(...entries);
      if (this.confirms) this.time.timers.defer(() => this.outgoing.confirmed(peer));
      return undefined;
    },
    isBehind: () => this.isBehind,
    pin: () => {
      this.pinCount += 1;
      return () => void (this.pinCount -= 1);
    },
    failed: (error) => this.failures.push(error),
    refused: () => assert.fail(),
  });

  /** The partitions whose last piece has left. */
  get finished(): number[] {
    return this.sent
      .filter(({ message }) => message.type === "piece" && message.rest !== undefined)
      .map(({ partition }) => partition);
  }

  coldKeys(count: number, byteCount = keyBytes): ImageEntity[] {
    const read = (): Uint8Array => {
      assert.ok(this.pinCount > 0);
      this.readCount += 1;
      return new Uint8Array(byteCount);
    };
    return Array.from({ length: count }, (_, n) => ({
      name: `cart/${n}`,
      image: { byteCount, read },
    }));
  }

  push(partition: number, message: PartitionMessage = snapshotOf(this.coldKeys(100))): void {
    this.outgoing.push(peer, partition, message);
  }

  async allow(batchCount = Infinity): Promise<void> {
    this.#room = batchCount;
    this.outgoing.flush(peer);
    await this.time.sleep(10);
  }
}

test("cold keys are read once, and no faster than the link takes them", async () => {
  const sender = new Sender();
  sender.push(1);
  sender.push(2);
  await sender.allow(0);
  const readsWithoutRoom = sender.readCount;
  await sender.allow(1);
  assert.equal(readsWithoutRoom, 0);
  assert.ok(sender.readCount <= 10);
  await sender.allow();
  assert.deepEqual([sender.finished, sender.readCount, sender.pinCount], [[1, 2], 200, 0]);
});

test("many small cold keys are read over several turns of the event loop", async () => {
  const sender = new Sender();
  sender.push(1, snapshotOf(sender.coldKeys(10_000, 100)));
  const done = sender.allow();
  sender.outgoing.flush(peer);
  assert.ok(sender.readCount < 2_000);
  await done;
  assert.deepEqual(sender.finished, [1]);
});

test("pieces wait for receipts, but commits do not, and a lost receipt only delays them", async () => {
  const sender = new Sender();
  sender.confirms = false;
  sender.push(1, snapshotOf(sender.coldKeys(10_000, 300)));
  await sender.allow();
  await sender.time.sleep(receiptMsMax / 2);
  const { length } = sender.sent;
  assert.ok(length > 1 && sender.readCount < 1_500, `${sender.readCount} keys have left`);
  sender.push(2, delta(keyBytes));
  await sender.allow();
  sender.outgoing.confirmed(peer);
  const types = new Set(sender.sent.slice(length).map(({ message }) => message.type));
  assert.deepEqual([...types], ["delta", "piece"]);
  await sender.time.sleep(30 * receiptMsMax);
  assert.deepEqual(sender.finished, [1]);
});

test("a large commit passes the snapshot of another partition, but not of its own", async () => {
  const sender = new Sender();
  const deltas = () => sender.sent.filter(({ message }) => message.type === "delta");
  sender.push(1);
  for (const partition of [1, 2]) sender.push(partition, delta(keyBytes));
  await sender.allow(2);
  assert.deepEqual(
    deltas().map(({ partition }) => partition),
    [2],
  );
  await sender.allow();
  assert.equal(sender.sent.at(-1), deltas()[1]);
});

test("the log is released when a snapshot is superseded, its link breaks or the node stops", async () => {
  const sender = new Sender();
  sender.push(1);
  await sender.allow(1);
  sender.push(1);
  assert.equal(sender.pinCount, 1);
  sender.outgoing.drop(peer);
  assert.equal(sender.pinCount, 0);
  sender.push(1);
  sender.outgoing.close();
  assert.equal(sender.pinCount, 0);
});

test("a snapshot with an unreadable key is reported, and never completed", async () => {
  for (const count of [0, 50]) {
    const sender = new Sender();
    const error = new Error("damaged");
    const damaged = { name: "cart/x", image: { byteCount: 1, read: () => assert.fail(error) } };
    sender.push(1, snapshotOf([...sender.coldKeys(count), damaged]));
    await sender.allow();
    assert.deepEqual([sender.failures, sender.finished, sender.pinCount], [[error], [], 0]);
  }
});

for (const [end, catchesUp, waitMs] of [
  ["it catches up", true, 100],
  ["the pause runs out", false, pauseMsMax],
] as const) {
  test(`a receiver that is behind is sent no new snapshot until ${end}`, async () => {
    const sender = new Sender();
    sender.push(1);
    sender.push(2);
    sender.push(3, { ...snapshotOf(sender.coldKeys(10)), type: "copy" });
    await sender.allow(1);
    sender.isBehind = true;
    await sender.allow();
    assert.deepEqual(sender.finished, [1, 3], "an election does not wait");
    assert.ok(sender.outgoing.isSending(peer, 2));
    sender.isBehind = !catchesUp;
    await sender.time.sleep(waitMs);
    assert.deepEqual(sender.finished, [1, 3, 2]);
  });
}

test("each key is summarized as soon as all of it has arrived", async () => {
  const sender = new Sender();
  sender.push(1, snapshotOf(sender.coldKeys(5, 100_000)));
  await sender.allow();
  let count = 0;
  const assembly = new ImageAssembly(() => void (count += 1));
  const counts = sender.sent.map(({ partition, message }) => {
    assert.ok(message.type === "piece");
    assembly.take(peer, { partition, message });
    return count;
  });
  assert.deepEqual(counts, [0, 0, 1, 1, 2, 2, 3, 3, 4, 5]);
});

test("a replica gets a summary with each readable key, and none with a malformed one", async () => {
  const sender = new Sender();
  const entity = Entity.create("cart/good");
  sender.push(
    0,
    snapshotOf([{ name: entity.name, image: entity.encode() }, ...sender.coldKeys(1)]),
  );
  await sender.allow();
  const summaries: unknown[] = [];
  const unused = (): never => assert.fail();
  new ReplicationReceiver({
    replicas: [undefined],
    batches: { close: unused },
    perform: unused,
    followed: unused,
    failed: unused,
    receipts: { send: unused, defer: unused, release: () => undefined },
    stamped: unused,
    deliver: (_from, _partition, message) => {
      assert.ok(message.type === "snapshot");
      summaries.push(...message.copy.entities.map(({ summary }) => summary));
    },
  }).receive(peer, { entries: sender.sent }, 0);
  assert.deepEqual(summaries, [entity.summary(), undefined]);
});
