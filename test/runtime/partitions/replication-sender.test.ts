import assert from "node:assert/strict";
import { test } from "node:test";
import { LatticeError } from "../../../src/model/error.ts";
import { messageBytes } from "../../../src/runtime/partitions/send-queue.ts";
import {
  ReplicationSender,
  type LinkRoom,
} from "../../../src/runtime/partitions/replication-sender.ts";
import { AntiEntropy, roundMs } from "../../../src/runtime/partitions/anti-entropy.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { delta } from "./support/messages.ts";

interface Stage {
  readonly time: VirtualTime;
  readonly sender: ReplicationSender;
  readonly sent: number[][];
  readonly refused: number[];
  room: LinkRoom;
  /** Messages whose link is full after each of them. */
  fillsUp: boolean;
  tooLarge: ReadonlySet<number>;
}

function makeStage(): Stage {
  const time = new VirtualTime({ seed: 1 });
  const stage: Stage = {
    time,
    sent: [],
    refused: [],
    room: "room",
    fillsUp: false,
    tooLarge: new Set(),
    sender: new ReplicationSender({
      timers: time.timers,
      failed: assert.ifError,
      roomFor: () => stage.room,
      send: (_to, entries) => {
        const partitions = entries.map(({ partition }) => partition);
        if (partitions.some((partition) => stage.tooLarge.has(partition))) {
          return new LatticeError("too_large", "too large");
        }
        stage.sent.push(partitions);
        if (stage.fillsUp) stage.room = "full";
        return undefined;
      },
      refused: (_to, { partition }) => {
        stage.refused.push(partition);
      },
    }),
  };
  return stage;
}

void test("what is said in one turn leaves in one message, in order", async () => {
  const stage = makeStage();
  for (let i = 0; i < 5; i++) stage.sender.push("b#1", i, delta(10));
  assert.deepEqual(stage.sent, []);
  await stage.time.sleep(1);
  assert.deepEqual(stage.sent, [[0, 1, 2, 3, 4]]);
});

void test("much leaves in pieces, and no faster than the link takes it", async () => {
  const stage = makeStage();
  stage.fillsUp = true;
  for (let i = 0; i < 6; i++) stage.sender.push("b#1", i, delta(messageBytes / 2));
  await stage.time.sleep(1);
  assert.deepEqual(stage.sent, [[0, 1]]);
  stage.sender.push("b#1", 6, delta(1));
  await stage.time.sleep(1);
  assert.deepEqual(stage.sent, [[0, 1]], "the link is full");
  for (let i = 0; i < 3; i++) {
    stage.room = "room";
    stage.sender.flush("b#1");
  }
  assert.deepEqual(stage.sent, [[0, 1], [6], [2, 3], [4, 5]]);
  assert.equal(stage.sender.countFor("b#1"), 0);
});

void test("commits pass the copies of other partitions, and never their own", async () => {
  const stage = makeStage();
  stage.fillsUp = true;
  for (const partition of [1, 2]) stage.sender.push("b#1", partition, delta(messageBytes));
  stage.sender.push("b#1", 2, delta(1));
  stage.sender.push("b#1", 3, delta(1));
  for (let i = 0; i < 5; i++) {
    await stage.time.sleep(1);
    stage.room = "room";
    stage.sender.flush("b#1");
  }
  assert.deepEqual(stage.sent, [[3], [1], [2], [2]]);
  assert.equal(stage.sender.countFor("b#1"), 0);
});

void test("what waits for a process whose link is gone is dropped", async () => {
  const stage = makeStage();
  stage.room = "gone";
  stage.sender.push("b#1", 0, delta(1));
  await stage.time.sleep(1);
  assert.equal(stage.sender.countFor("b#1"), 0);
  stage.room = "full";
  stage.sender.push("b#1", 1, delta(1));
  await stage.time.sleep(1);
  stage.sender.drop("b#1");
  stage.room = "room";
  stage.sender.flush("b#1");
  assert.deepEqual(stage.sent, []);
});

void test("one message too large takes no other with it", async () => {
  const stage = makeStage();
  stage.tooLarge = new Set([2]);
  for (let i = 0; i < 4; i++) stage.sender.push("b#1", i, delta(10));
  await stage.time.sleep(1);
  assert.deepEqual(stage.sent, [[0], [1], [3]]);
  assert.deepEqual(stage.refused, [2]);
});

void test("every partition is compared once in a round, and at once after a hurry", async () => {
  const time = new VirtualTime({ seed: 2 });
  const compared: { readonly partition: number; readonly round: number | undefined }[] = [];
  const antiEntropy = new AntiEntropy({
    clock: time.clock,
    timers: time.timers,
    random: time.random,
    partitionCount: 64,
    retryBytesOf: () => 0,
    compare: (partition, round) => compared.push({ partition, round }),
  });
  antiEntropy.start();
  await time.sleep(roundMs * 0.9);
  assert.equal(new Set(compared.map(({ partition }) => partition)).size, 64);
  assert.equal(compared.length, 64);
  assert.deepEqual([...new Set(compared.map(({ round }) => round))], [0, 1]);
  compared.length = 0;
  antiEntropy.hurry();
  antiEntropy.hurry();
  await time.sleep(2_000);
  const quick = compared.filter(({ round }) => round === undefined);
  assert.equal(quick.length, 64);
  assert.equal(new Set(quick.map(({ partition }) => partition)).size, 64);
  antiEntropy.close();
  compared.length = 0;
  await time.sleep(roundMs * 2);
  assert.deepEqual(compared, []);
});

void test("a snapshot that waits for the end of the turn holds no other partition's snapshot back", async () => {
  const stage = makeStage();
  stage.sender.push("b#1", 1, delta(1));
  assert.equal(stage.sender.isSending("b#1", 1), false);
  assert.equal(stage.sender.isSending("b#1", 2), false);
  stage.sender.push("b#1", 3, delta(messageBytes));
  assert.equal(stage.sender.isSending("b#1", 3), true, "it has not left");
  stage.room = "full";
  await stage.time.sleep(1);
  assert.equal(stage.sender.isSending("b#1", 2), true, "whatever comes waits behind the rest");
  stage.room = "room";
  stage.sender.flush("b#1");
  assert.equal(stage.sender.isSending("b#1", 3), false);
});

void test("a round takes one step on a quiet node, and many where watermarks have much to free", async () => {
  for (const [retryBytes, stepCount] of [
    [0, 1],
    [256 * 1024, 16],
  ] as const) {
    const time = new VirtualTime({ seed: 2 });
    const times = new Set<number>();
    const { clock, timers, random } = time;
    const compare = () => times.add(time.now);
    const retryBytesOf = () => retryBytes;
    new AntiEntropy({ clock, timers, random, partitionCount: 64, retryBytesOf, compare }).start();
    await time.sleep(roundMs);
    assert.equal(times.size, stepCount);
  }
});
