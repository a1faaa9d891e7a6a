/** The feed through deletes, images and merges. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StateNode } from "../../src/state/crdt/dict-node.ts";
import { Draft } from "../../src/state/draft.ts";
import { PackedCell } from "../../src/state/encoding/packed-cell.ts";
import { Entity } from "../../src/state/entity.ts";
import { Feed } from "../../src/state/envelope/feed.ts";

function commit(entity: Entity, writer: number, change: (draft: Draft) => void): Entity {
  const draft = new Draft({ entity, shape: {}, writer, hybridTime: entity.hybridTime + writer });
  change(draft);
  entity.apply(draft.finish()!);
  return entity;
}

/** Has emitted these, of which a follower has the first. */
function source(writer: number, ...types: string[]): Entity {
  return commit(Entity.create("f/k"), writer, ({ feed, hybridTime: stamp }) => {
    for (const type of types)
      feed.append({ type, data: Uint8Array.of(1), stamp, principal: "", trace: "" });
    feed.move("follower", { next: 2, after: "" });
  });
}

function typesOf({ feedIfAny }: Entity): string[] {
  const feed = new Feed(feedIfAny);
  return Array.from(
    { length: feed.next - feed.first },
    (_, at) => feed.event(feed.first + at)!.type,
  );
}

function leavesOf(node: StateNode): StateNode[] {
  return node.type === "dict" ? [...node.children.values()].flatMap(leavesOf) : [node];
}

test("a deleted entity has its events, also as an image, and stays until they are passed on", () => {
  const deleted = commit(source(2, "a", "b"), 4, (draft) => draft.delete());
  const entity = Entity.decode("f/k", deleted.encode());
  assert.deepEqual([typesOf(entity), entity.stateBytes], [["a", "b"], 0]);
  assert.equal(entity.stateHash(), deleted.stateHash());
  assert.equal(entity.mayBeReaped(Infinity), false);
  commit(entity, 4, ({ feed }) => feed.move("follower", { next: 3, after: "" }));
  assert.equal(entity.mayBeReaped(Infinity), true);
});

test("when two clusters meet, one feed goes on, with what followers await of the other", () => {
  const [one, other] = [source(2, "a", "b", "c"), source(4, "x", "y")];
  for (const [mine, theirs] of [
    [one, other],
    [other, one],
  ] as const) {
    const entity = mine.clone();
    entity.join(theirs.encode());
    commit(entity, 6, ({ feed, hybridTime }) => feed.place(hybridTime, Infinity));
    assert.deepEqual(typesOf(entity), ["x", "y", "b", "c"]);
    commit(entity, 6, ({ feed }) => feed.move("follower", undefined));
    const { hasUnplaced, isNeeded } = new Feed(entity.feedIfAny);
    assert.deepEqual([hasUnplaced, isNeeded], [false, false]);
  }
});

test("small events are held encoded, also by a key that was read from its image", () => {
  const emitter = source(2, "a", "b");
  for (const entity of [emitter, Entity.decode("f/k", emitter.encode())]) {
    const cells = [...entity.feedIfAny!.entries(false)].flatMap(([, node]) => leavesOf(node));
    assert.equal(cells.filter((cell) => cell instanceof PackedCell).length, 2);
    assert.deepEqual(typesOf(entity), ["a", "b"]);
  }
});
