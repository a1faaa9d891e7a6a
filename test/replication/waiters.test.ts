/** When answers that wait for copies or disks are given up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { queryObjects } from "node:v8";
import type { Acks } from "../../src/model/acks.ts";
import { EffectBuffer } from "../../src/replication/effect-buffer.ts";
import { Waiters, type Movement, type Progress } from "../../src/replication/primary/waiters.ts";

const withDisks = { hasDisks: true } as Progress;

function waiting(...acks: readonly Acks[]) {
  const waiters = new Waiters();
  const effects = new EffectBuffer();
  for (const each of acks)
    waiters.add(5, { acks: each, token: each, deadlineAt: 2_000 }, withDisks);
  return {
    waiters,
    /** Who is told at this time that the outcome is unknown. */
    givenUp: (now: number, movement: Movement): unknown[] => {
      waiters.expire(now, effects, movement);
      return effects
        .take()
        .flatMap((effect) => (effect.type === "confirmation" ? [effect.token] : []));
    },
  };
}

test("an answer waits on while others before it are sent, and is given up when nothing moves", () => {
  const { waiters, givenUp } = waiting("majority", "durable");
  assert.deepEqual(givenUp(1_999, { committedAt: 0, keptAt: 0 }), []);
  assert.deepEqual(givenUp(2_000, { committedAt: 1_500, keptAt: 1_000 }), []);
  assert.equal(waiters.deadlineAt, 3_000);
  assert.deepEqual(givenUp(3_000, { committedAt: 2_900, keptAt: 1_000 }), ["durable"]);
  assert.deepEqual(givenUp(4_900, { committedAt: 2_900, keptAt: 1_000 }), ["majority"]);
  assert.equal(waiters.size, 0);
});

test("a queue that is never empty lets go of the calls that it has answered", () => {
  class Call {
    readonly input = new Uint8Array(8);
  }
  const waiters = new Waiters();
  const effects = new EffectBuffer();
  const inMemory = { hasDisks: false, livingCount: 3, kept: Infinity, durable: 0 };
  for (let position = 1; position <= 500; position++) {
    const progress = { ...inMemory, committed: position - 2, copiesAt: () => 2 };
    waiters.add(position, { acks: "majority", token: new Call(), deadlineAt: 2_000 }, progress);
    waiters.confirm(progress, effects);
    effects.take();
  }
  const aliveCount = queryObjects(Call, { format: "count" });
  assert.equal(waiters.size, 3);
  assert.ok(aliveCount <= 2 * waiters.size, `${aliveCount} calls are alive`);
});
