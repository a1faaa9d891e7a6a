import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { cutEntryOf } from "../../src/features/backup/cut-entry.ts";
import type { CommitLike } from "../../src/state/commit-like.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { wholeEnvelopeOf } from "../../src/state/whole-state.ts";

const name = "f/k";
const request = { functionName: "shop", key: "a", operation: "sell", input: Uint8Array.of(7) };

/** Runs a turn, and returns its commit, if any, as another node would receive it. */
function turn(entity: Entity, writer: number, run: (draft: Draft) => void): CommitLike[] {
  const draft = new Draft({ entity, shape: {}, writer, hybridTime: entity.hybridTime + 1 });
  run(draft);
  const commit = draft.finish();
  if (commit === undefined) return [];
  entity.apply(commit);
  return [{ entity: name, writer, sequence: commit.sequence, delta: commit.delta }];
}

const reread = (entity: Entity): Entity => Entity.decode(name, entity.encode());

const changes: readonly ((draft: Draft, message: string) => void)[] = [
  (draft) => draft.envelope.send(request),
  (draft) => draft.envelope.confirm(draft.outbox.entries.slice(0, 1)),
  (draft, message) => {
    for (const send of draft.outbox.entries)
      draft.envelope.park(send, { code: "not_found", message });
  },
  (draft) => {
    for (const send of draft.outbox.failed.slice(0, 1)) draft.envelope.resendFailed(send);
  },
];

test("parked sends depend only on the set of commits, whether they are applied or merged", async () => {
  const step = fc.tuple(fc.nat(2), fc.nat(changes.length + 1), fc.nat());
  const converges = fc.property(fc.array(step, { maxLength: 50, size: "max" }), (steps) => {
    const copies = [0, 1, 2].map(() => Entity.create(name));
    const commits = steps.flatMap(([at, kind, rank]) => {
      const change = changes[kind];
      if (change === undefined) copies[at]!.merge(copies[rank % 3]!);
      const made = turn(copies[at]!, 2 * at + 1, (draft) => change?.(draft, `${at}`));
      return made.map((commit) => ({ commit, rank }));
    });
    let applied = Entity.create(name);
    for (const { commit } of commits.sort((a, b) => a.rank - b.rank)) {
      applied.apply(commit);
      applied = reread(applied);
    }
    for (const order of [copies, copies.toReversed()]) {
      const merged = Entity.create(name);
      for (const copy of order) merged.merge(copy);
      assert.equal(merged.contentHash(), applied.contentHash());
      assert.equal(merged.byteSize, applied.byteSize);
    }
  });
  await fc.assert(converges, { numRuns: 300, seed: 1 });
});

/** Written in cluster format 10: a send, its parking with two losses, and the result. Never edit. */
const frozen = {
  deltas: [
    "0100010107000473686f7001610473656c6c010700",
    "0100020214028008020d68616e646c65725f6572726f72056120627567150102",
  ],
  image:
    "050002010202000000000000000000010201028008010473686f7001610473656c6c010700020d68616e646c65725f6572726f72056120627567",
};
const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, "hex"));

test("stored parked sends are read from commits and images, and survive a backup", () => {
  const replayed = Entity.create(name);
  for (const [at, hex] of frozen.deltas.entries()) {
    replayed.apply({ entity: name, writer: 2, sequence: at + 1, delta: bytesOf(hex) });
  }
  const saved = Entity.decode(name, cutEntryOf(replayed, 0)!.image);
  const restored = Entity.create(name);
  turn(restored, 4, (draft) => draft.envelope.adopt(wholeEnvelopeOf(saved)));
  for (const { outbox } of [replayed, Entity.decode(name, bytesOf(frozen.image)), restored]) {
    const { failed, count, parked } = outbox;
    assert.deepEqual([failed.length, count, parked.losses], [1, 0, { total: 3, acknowledged: 1 }]);
    const failure = { number: 1_024, failedAt: 2, code: "handler_error", message: "a bug" };
    assert.deepEqual(failed[0], { ...failed[0], ...request, ...failure });
  }
});

test("a deleted key is not forgotten while it has parked sends", () => {
  const entity = Entity.decode(name, bytesOf(frozen.image));
  turn(entity, 2, (draft) => draft.delete());
  assert.equal(entity.mayBeReaped(Infinity), false);
  turn(entity, 2, (draft) => draft.envelope.discardFailed(entity.outbox.failed[0]!));
  assert.equal(entity.mayBeReaped(Infinity), true);
});
