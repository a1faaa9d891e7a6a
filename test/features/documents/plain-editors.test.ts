/** A document keeps its history for the `y-websocket` clients that may be offline. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as Y from "yjs";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { documentOperation } from "../../../src/model/readings.ts";
import { documentIdOf } from "../../../src/state/documents/refit.ts";
import { openBank } from "../bucket/bank.ts";

const noteWith = (more: { compactAfterMs?: number }) =>
  defineFunction({
    state: { body: crdt.text() },
    documents: { read: true, write: true, ...more },
    handlers: { type: ({ state }) => state.body.insert(0, "x") },
  });

/** Says for a document that has had such a client, and for another, whether it is compacted after each wait. */
async function compactedAfter(note: ReturnType<typeof noteWith>, dayCounts: readonly number[]) {
  const bank = await openBank({ hasDisks: true, buggify: { historyBytes: 500 } }, { note });
  const { time } = bank;
  const start = () => bank.start(["a"], { bucket: undefined });
  await start();
  const keys = ["plain", "other"];
  const ids = () =>
    keys.map((key) => {
      const { partitions } = bank.node().parts;
      return documentIdOf(
        partitions.replica(partitions.partitionOf(`note/${key}`))!.glance(`note/${key}`)!,
      );
    });
  for (const key of keys) {
    const vector = Y.encodeStateVector(new Y.Doc());
    const input = {
      type: "join",
      editor: "e",
      document: 0,
      vector,
      writes: true,
      isPlain: key === "plain",
    };
    const call = { functionName: "note", key, operation: documentOperation, input, options: {} };
    await time.settled(bank.node().reader.call(call as never));
    for (let count = 0; count < 200; count++)
      await time.settled(bank.node().get<typeof note>("note", key).type());
  }
  const before = ids();
  const compacted = async (afterMs: number) => {
    await time.sleep(2_000);
    await bank.stop(["a"]);
    await time.sleep(afterMs);
    await start();
    for (const key of keys) await time.settled(bank.node().get<typeof note>("note", key).type());
    await time.sleep(360_000);
    return ids().map((id, at) => id !== before[at]);
  };
  const results = [];
  for (const dayCount of dayCounts) results.push(await compacted(dayCount * 86_400_000));
  bank.assertNoDefects();
  return results;
}

test("only a document that has had such a client waits for a month, also after a restart", async () => {
  assert.deepEqual(await compactedAfter(noteWith({}), [7, 24]), [
    [false, true],
    [true, true],
  ]);
});

test("compactAfterMs ends that wait, also if it is set to its default", async () => {
  assert.deepEqual(await compactedAfter(noteWith({ compactAfterMs: 300_000 }), [1]), [
    [true, true],
  ]);
});
