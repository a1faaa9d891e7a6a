/** The notes of transactions read back as they were written, and damaged ones are refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { MalformedBytes } from "../../src/codec/malformed.ts";
import {
  decodeNote,
  encodeDecisionNote,
  encodeIntentNote,
  isIntentNote,
} from "../../src/state/encoding/notes.ts";

const text = fc.string({ unit: "grapheme" });
const number = fc.maxSafeNat();
const commit = fc.record({ writer: number, sequence: number, delta: fc.uint8Array() });
const intent = fc.record({ attempt: text, decider: text, incarnation: number });

const intentNote = fc.tuple(text, intent, fc.array(commit)).map(([entity, head, commits]) => {
  const own = { ...head, commits: commits.map((one) => ({ entity, ...one })) };
  return { bytes: encodeIntentNote(entity, own), contents: { type: "intent", intent: own } };
});
const decisionNote = fc.tuple(text, text, fc.array(text)).map(([decider, attempt, keys]) => ({
  bytes: encodeDecisionNote(decider, attempt, keys),
  contents: { type: "decision", attempt, keys },
}));

test("a note reads back whole, and none of its beginnings reads at all", async () => {
  const property = fc.property(fc.oneof(intentNote, decisionNote), fc.nat(), (note, cut) => {
    const { bytes, contents } = note;
    assert.deepEqual(decodeNote(bytes), contents);
    assert.equal(isIntentNote(bytes), contents.type === "intent");
    assert.throws(() => decodeNote(bytes.subarray(0, cut % bytes.length)), MalformedBytes);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
