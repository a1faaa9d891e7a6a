/** What the bytes of a first commit tell, held against the entity that it makes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../src/definition/kinds.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { packedDigestOf } from "../../src/state/encoding/first-commit.ts";
import type { Outcome } from "../../src/state/envelope/outcome.ts";

const shape = {
  count: crdt.counter(),
  lines: crdt.map(crdt.counter()),
  tags: crdt.set<string>(),
  note: crdt.register(""),
};
const name = "thing/größer";
const input = new Uint8Array(0);
const call = {
  caller: "c",
  number: 300,
  path: "1",
  received: 2,
  settled: 1,
  until: 2 ** 40,
  digest: 2 ** 50,
};

type Step = (draft: Draft<typeof shape>) => void;

function ends(outcome: Outcome): Step {
  return (draft) => draft.recordResult({ ...call, outcome });
}

const changes: readonly Step[] = [
  ({ live }) => live.count.add(-0.5),
  ({ live }) => live.lines.at("tea").add(300),
  ({ live }) => live.tags.add("new"),
  ({ live }) => live.note.set("short"),
];
const others: readonly Step[] = [
  ends({ type: "ok", value: new Uint8Array(7) }),
  ends({ type: "ok", value: new Uint8Array(8) }),
  ends({
    type: "ok",
    value: new Uint8Array(1),
    seen: [{ partition: 3, mark: { term: { number: 1, process: "n1#1" }, position: 9 } }],
  }),
  ends({ type: "failed", code: "not_found", message: "", data: input }),
  ({ live }) => live.note.set("x".repeat(600)),
  ({ timers }) => timers.set({ id: "t", operation: "ring", at: 5, every: undefined, input }),
  ({ feed }) => feed.set("table", "key", 1),
  ({ followed }) => followed.write("room/r", "token"),
  (draft) => draft.expiry.set(9_000),
  (draft) => draft.envelope.send({ functionName: "thing", key: "k", operation: "ring", input }),
  (draft) => draft.delete(),
];

function commitOf(entity: Entity, steps: readonly Step[], usedUp = 0) {
  const draft = new Draft({ entity, shape, writer: 2 ** 45, hybridTime: 2 ** 50, usedUp });
  for (const step of steps) step(draft);
  return draft.finish();
}

function isPlain(entity: Entity): boolean {
  const { wakeAt, isDeleted, stateBytes, hasPendingSends } = entity.summary();
  const isSmall = stateBytes <= 512 && entity.retryBytes === 0;
  return entity.mayBePacked && isSmall && wakeAt === Infinity && !isDeleted && !hasPendingSends;
}

test("a first commit tells the digest of its entity, if that is small and needs no attention", () => {
  for (const steps of changes.flatMap((one) =>
    [...changes, ...others].map((other) => [one, other]),
  )) {
    // The second is of a partition that has reaped entities.
    for (const [incarnation, usedUp] of [
      [0, 0],
      [4, 9],
    ]) {
      const commit = commitOf(Entity.create(name, incarnation), steps, usedUp);
      if (commit === undefined) continue;
      const entity = Entity.create(name);
      entity.apply(commit);
      assert.equal(
        packedDigestOf(commit),
        isPlain(entity) ? entity.digest : undefined,
        steps.join(),
      );
    }
  }
});

test("a commit that follows another one tells nothing", () => {
  const entity = Entity.create(name);
  entity.apply(commitOf(entity, changes.slice(0, 1))!);
  assert.equal(packedDigestOf(commitOf(entity, changes.slice(1))!), undefined);
});
