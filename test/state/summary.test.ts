/** A summary tells the truth about an entity, and survives encoding. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import * as fc from "fast-check";
import { readSummary, summaryBytes, writeSummary } from "../../src/model/entity-summary.ts";
import { Entity } from "../../src/state/entity.ts";
import { loadYjs } from "../../src/state/yjs.ts";
import { name, play, steps, turn } from "./histories.ts";

before(loadYjs);

test("a summary survives encoding, and holds for the decoded entity", async () => {
  const view = new DataView(new ArrayBuffer(3 + summaryBytes));
  const holds = fc.property(steps, (script) => {
    for (const entity of play(script).replicas) {
      const summary = entity.summary();
      writeSummary(view, 3, summary);
      assert.deepEqual(readSummary(view, 3), summary);
      const decoded = Entity.decode(name, entity.encode());
      assert.deepEqual(decoded.summary(), summary);
      assert.equal(decoded.stateHash(summary.hashFrom), summary.hash);
      assert.equal(decoded.mayComeAgain(summary.hashFrom), false);
    }
  });
  await fc.assert(holds, { seed: 1, numRuns: 150 });
});

test("a stored summary keeps its meaning", () => {
  const stored = Buffer.from(
    "AAAAAAAA8D8AAAAAAAAAQAAAAAAAAAhAAAAAAAAAEEAAAAAAAAAUQAAAAAAAABhAAAAAAAAAHEAIAAAACQAAAAoAAAALAAAADAAC",
    "base64",
  );
  assert.deepEqual(readSummary(new DataView(stored.buffer), stored.byteOffset), {
    digest: 1,
    hash: 2,
    hashFrom: 3,
    expireAt: 4,
    wakeAt: 5,
    lapsedAt: 6,
    oldestEventAt: 7,
    stateBytes: 8,
    feedBytes: 9,
    eventCount: 10,
    missedEventCount: 11,
    timerCount: 12,
    reapableAfter: Infinity,
    isDeleted: false,
    hasTasks: true,
    hasFailedSends: false,
    hasPendingSends: false,
    isReserved: false,
  });
  stored[summaryBytes - 1] = 8;
  const { hasTasks, hasPendingSends } = readSummary(new DataView(stored.buffer), stored.byteOffset);
  assert.deepEqual([hasTasks, hasPendingSends], [false, true]);
  stored[summaryBytes - 1] = 16;
  assert.ok(readSummary(new DataView(stored.buffer), stored.byteOffset).isReserved);
});

test("a feed may be packed once its followers have every event", () => {
  const entity = Entity.create(name);
  turn(entity, 2, 10, ({ feed }) => {
    feed.move("audit", { next: 1, after: "" });
    feed.set("relays audit", "0", 1);
    feed.append({ type: "paid", data: new Uint8Array(0), stamp: 10, principal: "", trace: "" });
  });
  assert.equal(entity.mayBePacked, false);
  turn(entity, 2, 11, ({ feed }) => feed.move("audit", { next: 2, after: "" }));
  assert.deepEqual([entity.mayBePacked, entity.summary().oldestEventAt], [true, 10]);
  turn(entity, 2, 12, ({ feed }) => feed.pin(1));
  assert.equal(entity.mayBePacked, false);
});

test("a task may be packed while it is suspended, until a notification that it awaits", () => {
  const entity = Entity.create(name);
  turn(entity, 2, 10, ({ taskRecords }) => taskRecords.set("t", "start", {}));
  assert.equal(entity.mayBePacked, false);
  turn(entity, 2, 11, ({ taskRecords }) => {
    taskRecords.set("t", "wake", { at: 500, awaited: ["paid"] });
    taskRecords.set("t", "note:other", null);
  });
  assert.deepEqual([entity.mayBePacked, entity.summary().wakeAt], [true, 500]);
  turn(entity, 2, 12, ({ taskRecords }) => taskRecords.set("t", "note:paid", null));
  assert.equal(entity.mayBePacked, false);
});
