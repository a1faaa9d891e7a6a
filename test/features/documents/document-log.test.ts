import assert from "node:assert/strict";
import { test } from "node:test";
import { DocumentLog } from "../../../src/features/documents/document-log.ts";

test("an editor falls behind by updates, and never by awareness", () => {
  const log = new DocumentLog("a");
  const [update, state] = [new Uint8Array(200_000), "x".repeat(16_000)];
  log.append(update);
  for (let clock = 0; clock < 100; clock++) log.tell([7, clock, state]);
  assert.deepEqual(log.since(0), { position: 101, updates: [update], awareness: [[7, 99, state]] });
  log.append(update);
  assert.equal(log.since(0), undefined);
  assert.deepEqual(log.since(101), { position: 102, updates: [update], awareness: [] });
});
