/** Timers whose handler this node does not have. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { Addresses } from "../../../src/runtime/calls/addresses.ts";
import { TimerDriver, type TimerDriverOptions } from "../../../src/features/timers/timer-driver.ts";
import { Defects } from "../../../src/runtime/diagnostics/defects.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { Draft } from "../../../src/state/draft.ts";
import { TurnStage } from "../../support/turn-stage.ts";

const dayMs = 24 * 3_600_000;

test("a timer waits a day for a handler that does not exist, and is given up then", async () => {
  const alarm = defineFunction({ state: {}, handlers: { set: () => 1 } });
  const stage = new TurnStage({ alarm });
  const entity = stage.store.entity("alarm/a");
  const dueAt = stage.node.clock.wallNow();
  const draft = new Draft({ entity, shape: {}, writer: 7, hybridTime: 1 });
  const once = { every: undefined, input: new Uint8Array(0) };
  draft.timers.set({ id: "later", operation: "ring", at: dueAt, ...once });
  entity.apply(draft.finish()!);

  let now = dueAt;
  const told: string[] = [];
  const driver = new TimerDriver({
    platform: stage.node,
    defects: new Defects(stage.node.clock, silentLogger),
    turns: stage.turns,
    registry: new Registry({ alarm: defineFunction({ state: {}, handlers: { set: () => 1 } }) }),
    addresses: new Addresses(64),
    partitions: {} as unknown as TimerDriverOptions["partitions"],
    events: {
      tell: (event: { readonly type: string }) => told.push(event.type),
    } as unknown as TimerDriverOptions["events"],
    sweep: { note: () => undefined, partitionEnded: () => undefined },
    leases: { requests: { respondTo: () => undefined } } as unknown as TimerDriverOptions["leases"],
    clusterNow: () => now,
  });
  driver.entityChanged(0, entity);
  for (const [hours, left] of [
    [1, 1],
    [23, 1],
    [25, 0],
  ] as const) {
    now = dueAt + hours * 3_600_000;
    await stage.pass(20_000);
    assert.deepEqual([entity.timers.length, told.length], [left, 1 - left], `${String(hours)} h`);
  }
  assert.deepEqual(told, ["timer.failed"]);
  assert.ok(now - dueAt > dayMs);
  driver.stop();
});
