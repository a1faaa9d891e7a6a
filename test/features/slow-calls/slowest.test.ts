/** Which calls a node keeps as its slowest, and with what times. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { slowCallsFeature } from "../../../src/features/slow-calls/feature.ts";
import type { SlowCall } from "../../../src/features/slow-calls/ranking.ts";
import { TurnStage } from "../../support/turn-stage.ts";

let stage: TurnStage;
const box = defineFunction({
  deadlineMs: 30_000,
  state: { count: crdt.counter() },
  handlers: {
    work(_ctx, ms: number): void {
      stage.time.advance(stage.time.now + ms);
    },
    wait: (ctx, ms: number) => ctx.sleep(ms),
  },
});
beforeEach(() => {
  stage = new TurnStage({ box });
});

function slowest() {
  return stage.runtime.use(slowCallsFeature).reports.slowCalls([""]);
}

function lineOf({ key, handler, queuedMs, runningMs, copiesMs, outcome }: SlowCall): string {
  return `${key} ${handler} ${queuedMs}+${runningMs}+${copiesMs} ${outcome}`;
}

/** Runs calls that arrive together, on the keys 0, 1, … */
async function frame(durationsMs: readonly number[]): Promise<void> {
  const arrivedAt = stage.node.clock.now();
  stage.turns.meter.beginFrame();
  for (const [key, ms] of durationsMs.entries()) stage.call(`box/${key} work`, ms, { arrivedAt });
  stage.turns.meter.endFrame();
  await stage.pass(10_000);
}

function repeated(count: number, ms: number): number[] {
  return Array.from({ length: count }, () => ms);
}

test("a flood of queued calls does not hide the call that they waited for", async () => {
  await frame([200, ...repeated(500, 1)]);
  const { running, queued, copies } = slowest();
  assert.deepEqual(running.map(lineOf), ["0 work 0+200+0 ok"]);
  assert.deepEqual([lineOf(queued[0]!), queued.length, copies], ["500 work 699+1+0 ok", 10, []]);
});

test("a handler that is always slow does not hide another", async () => {
  for (let key = 0; key < 30; key += 1) stage.call(`box/${key} wait`, 5_000 + key);
  await stage.pass(6_000);
  await frame([40]);
  assert.deepEqual(
    slowest().running.map(({ runningMs }) => runningMs),
    [5_029, 5_028, 5_027, 5_026, 5_025, 5_024, 5_023, 5_022, 5_021, 40],
  );
});

test("old calls age out, and lesser ones that came later remain", async () => {
  await frame(repeated(20, 100));
  await stage.pass(300_000);
  await frame([20]);
  await stage.pass(300_000);
  assert.deepEqual(slowest().running.map(lineOf), ["0 work 0+20+0 ok"]);
  await stage.pass(300_000);
  assert.deepEqual(slowest(), { running: [], queued: [], copies: [] });
});

test("the time of a call that is cut off counts for the phase that it was in", async () => {
  const first = stage.call("box/a wait", 9_000);
  const second = stage.call("box/a work", 0);
  await stage.pass(70);
  second.turn.cancel();
  first.turn.cancel();
  assert.deepEqual(slowest().running.map(lineOf), ["a wait 0+70+0 cancelled"]);
  assert.deepEqual(slowest().queued.map(lineOf), ["a work 70+0+0 cancelled"]);
});

test("a quick handler that is slow once is listed, and marked if others were timed with it", async () => {
  for (const durationsMs of [[300], [0, 200]]) {
    await frame(repeated(64, 0));
    await frame(durationsMs);
  }
  assert.deepEqual(
    slowest().running.map((call) => lineOf(call) + (call.isTimeShared ? " *" : "")),
    ["0 work 0+300+0 ok", "0 work 0+200+0 ok *", "1 work 0+200+0 ok *"],
  );
});

test("calls that are confirmed in one burst are sampled by when they ran", async () => {
  stage = new TurnStage(
    { box },
    {},
    { cluster: { members: new Map(), unheard: new Set(), loopDelaysMs: [] } },
  );
  stage.store.isImmediate = false;
  await frame(repeated(300, 20));
  stage.store.release();
  const { handlers } = stage.runtime.use(slowCallsFeature).reports.strain();
  assert.equal(handlers["box.work"]?.running.medianMs, 20);
});
