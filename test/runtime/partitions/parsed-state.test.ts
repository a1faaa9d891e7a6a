/** What a read has parsed is let go of again. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { crdt } from "../../../src/definition/kinds.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { parsedKeptMs, ParsedState } from "../../../src/runtime/partitions/parsed-state.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { loadYjs } from "../../../src/state/yjs.ts";

const shape = { body: crdt.text() };

before(loadYjs);

function entityWith(text: string): Entity {
  const entity = Entity.create("note/page");
  const draft = new Draft({ entity, shape, writer: 2, hybridTime: 1 });
  draft.live.body.insert(0, text);
  entity.apply(draft.finish()!);
  return entity;
}

test("a document goes back to bytes when nobody has used it for a while, and not before", async () => {
  const time = new VirtualTime({ seed: 1 });
  const documents = new ParsedState(time.timers);
  const [used, read] = [entityWith("used"), entityWith("read")];
  const isParsed = (): unknown => [used, read].map((entity) => entity.documentsIfAny?.isParsed);
  documents.note(read);
  for (let count = 0; count < 4; count += 1) {
    documents.note(used);
    assert.equal(plainOf(used, shape).body, "used");
    if (count === 0) assert.equal(plainOf(read, shape).body, "read");
    if (count === 0) assert.deepEqual(isParsed(), [true, true]);
    await time.sleep(parsedKeptMs);
  }
  assert.deepEqual(isParsed(), [true, false]);
  await time.sleep(2 * parsedKeptMs);
  assert.deepEqual(isParsed(), [false, false]);
  assert.equal(plainOf(read, shape).body, "read");
});

test("entities without texts cost nothing", () => {
  const time = new VirtualTime({ seed: 1 });
  new ParsedState(time.timers).note(Entity.create("note/page"));
  assert.equal(time.pendingCount, 0);
});
