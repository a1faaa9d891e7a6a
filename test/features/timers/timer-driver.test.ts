/** Timers whose handler this node does not have. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { timersFeature } from "../../../src/features/timers/feature.ts";
import type { Happening } from "../../../src/runtime/diagnostics/event-publisher.ts";
import { Draft } from "../../../src/state/draft.ts";
import { TurnStage } from "../../support/turn-stage.ts";

const dayMs = 24 * 3_600_000;

test("a timer waits a day for a handler that does not exist, and then becomes a send", async () => {
  const alarm = defineFunction({ state: {}, handlers: { set: () => 1 } });
  let aheadMs = 0;
  const told: string[] = [];
  const events = { tell: ({ type }: Happening) => void told.push(type) };
  const clusterNow = (): number => stage.node.clock.wallNow() + aheadMs;
  const stage: TurnStage = new TurnStage({ alarm }, {}, { events, clusterNow });
  const entity = stage.store.entity("alarm/a");
  const dueAt = stage.node.clock.wallNow();
  const draft = new Draft({ entity, shape: {}, writer: 7, hybridTime: 1 });
  const once = { every: undefined, input: new Uint8Array(0) };
  draft.timers.set({ id: "later", operation: "ring", at: dueAt, ...once });
  entity.apply(draft.finish()!);

  const { driver } = stage.runtime.use(timersFeature);
  driver.entityChanged(0, entity);
  for (const [hours, left] of [
    [1, 1],
    [23, 1],
    [25, 0],
  ] as const) {
    aheadMs = hours * 3_600_000;
    await stage.pass(20_000);
    assert.deepEqual([entity.timers.length, told.length], [left, 1 - left], `${hours} h`);
  }
  assert.deepEqual(told, ["timer.failed"]);
  assert.equal(entity.outbox.entries[0]?.operation, "ring");
  assert.ok(aheadMs > dayMs);
});
