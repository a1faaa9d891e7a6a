/** The refused sends that versions up to 0.8.0 have stored apart. `kept-work.system.test.ts` opens a sample. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { OldRefusals, oldRefusalsMax } from "../../src/state/envelope/old-refusals.ts";
import type { FailedSend } from "../../src/state/envelope/parked-sends.ts";
import type { TimedSend } from "../../src/state/envelope/send.ts";
import { wholeEnvelopeOf } from "../../src/state/whole-state.ts";
import { caseCount } from "../support/is-thorough.ts";

const name = "f/k";
const refusal = { code: "not_found", message: "no such shop" };

function turn(entity: Entity, run: (draft: Draft) => void) {
  const draft = new Draft({ entity, shape: {}, writer: 2, hybridTime: entity.hybridTime + 1 });
  run(draft);
  const commit = draft.finish()!;
  entity.apply(commit);
  return commit;
}

/** An entity into which old refusals of calls to these keys were restored. */
function withRefusals(...keys: readonly string[]): Entity {
  const entity = Entity.create(name);
  const call = { functionName: "shop", operation: "sell", input: Uint8Array.of(7), ...refusal };
  const failed = keys.map((key, at) => ({
    ...call,
    key,
    writer: 1,
    number: at + 1,
    hybridTime: 1,
  }));
  turn(entity, (draft) => draft.envelope.adopt({ ...wholeEnvelopeOf(entity), failed }));
  return entity;
}

function keysOf(sends: readonly { readonly key: string }[]): string[] {
  return sends.map(({ key }) => key);
}

test("a discarded refusal is gone for good, also from a copy that is read and one that merges", () => {
  const entity = withRefusals("a", "b");
  const other = entity.clone();
  const follower = Entity.decode(name, entity.encode());
  const { sequence, delta } = turn(entity, (draft) =>
    draft.envelope.discardFailed(entity.outbox.failed[0]!),
  );
  follower.apply({ entity: name, writer: 2, sequence, delta });
  other.merge(entity);
  for (const copy of [entity, follower, other, Entity.decode(name, entity.encode())]) {
    assert.deepEqual(keysOf(copy.outbox.failed), ["b"]);
    assert.equal(copy.contentHash(), entity.contentHash());
  }
});

test("a deleted key stays until its refusal is resolved, and one that fails again is parked", () => {
  const entity = withRefusals("a");
  turn(entity, (draft) => draft.delete());
  assert.equal(entity.mayBeReaped(Infinity), false);
  turn(entity, (draft) => draft.envelope.resendFailed(entity.outbox.failed[0]!));
  turn(entity, (draft) => draft.envelope.park(entity.outbox.entries[0]!, refusal, true));
  const { failed, parked } = entity.outbox;
  assert.deepEqual([keysOf(failed), parked.sends.count], [["a"], 1]);
  turn(entity, (draft) => draft.envelope.discardFailed(failed[0]!));
  assert.equal(entity.mayBeReaped(Infinity), true);
});

/** Few ids and times, so that the same call is refused, dropped and pushed out in all orders. */
const timedSend: fc.Arbitrary<TimedSend> = fc
  .record({
    writer: fc.integer({ min: 1, max: 3 }),
    number: fc.integer({ min: 1, max: 40 }),
    hybridTime: fc.integer({ min: 1, max: 3 }),
  })
  .map(stamp);
const failedSend: fc.Arbitrary<FailedSend> = timedSend.map((send) => ({
  ...send,
  functionName: "f",
  key: "k",
  operation: "o",
  input: Uint8Array.of(send.number),
  ...refusal,
}));
const failedSends: fc.Arbitrary<OldRefusals> = fc
  .tuple(
    fc.array(failedSend, { maxLength: 200, size: "max" }),
    fc.array(timedSend, { maxLength: 80, size: "max" }),
  )
  .map(([kept, dropped]) => OldRefusals.of(kept, dropped));

test("joining is commutative, associative and idempotent, also where the oldest are pushed out", async () => {
  let isFull = 0;
  await fc.assert(
    fc.property(failedSends, failedSends, failedSends, (a, b, c) => {
      assert.deepEqual(a.joined(b), b.joined(a));
      assert.deepEqual(a.joined(b).joined(c), a.joined(b.joined(c)));
      assert.deepEqual(a.joined(OldRefusals.of(a.kept, a.dropped)), a);
      const { kept, dropped } = a.joined(b).joined(c);
      assert.ok(kept.length + dropped.length <= oldRefusalsMax);
      if (kept.length + dropped.length === oldRefusalsMax) isFull += 1;
    }),
    { numRuns: caseCount(200) },
  );
  assert.ok(isFull > caseCount(20), String(isFull));
});

test("one refusal after the other, dropped in between, makes what joining them makes", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(failedSend, fc.boolean()), { maxLength: 260, size: "max" }),
      (steps) => {
        let one = OldRefusals.none;
        for (const [send, isDropped] of steps) {
          one = isDropped ? one.without([stamp(send)]) : one.with(send);
        }
        const kept = steps.filter(([, isDropped]) => !isDropped).map(([send]) => send);
        const dropped = steps.filter(([, isDropped]) => isDropped).map(([send]) => stamp(send));
        assert.deepEqual(one, OldRefusals.of(kept, dropped));
      },
    ),
    { numRuns: caseCount(200) },
  );
});

function stamp({ writer, number, hybridTime }: TimedSend): TimedSend {
  return { writer, number, hybridTime };
}
