import assert from "node:assert/strict";
import { test } from "node:test";
import { walk } from "./walk.ts";

test("nothing that was promised breaks in 400 random walks", () => {
  const totals = {
    crashes: 0,
    primaries: 0,
    acknowledged: 0,
    degraded: 0,
    merged: 0,
    reaped: 0,
    compared: 0,
  };
  for (let seed = 1; seed <= 400; seed++) {
    const { violation, world, degradedCount } = walk(seed);
    assert.equal(violation, undefined, `seed ${seed}`);
    totals.crashes += world.crashCount;
    totals.primaries += world.takeoverCount;
    totals.acknowledged += world.acknowledged.size;
    totals.degraded += degradedCount;
    totals.merged += world.mergedCount;
    totals.compared += world.compared.doneCount;
    totals.reaped += world.slates.reapedCount;
  }
  for (const [what, count] of Object.entries(totals)) {
    assert.ok(count >= 20, `${what} happened ${count} times: the walk proves too little`);
  }
});

test("a seed tells a whole walk", () => {
  assert.equal(transcript(77), transcript(77));
});

test("the shortcut for an undisturbed partition changes no message, state or timer", () => {
  for (let seed = 1; seed <= 60; seed++) {
    assert.equal(transcript(seed), transcript(seed, true), `seed ${seed}`);
  }
});

function transcript(seed: number, shunsShortcut = false): string {
  const lines: string[] = [];
  walk(seed, (line) => lines.push(line), { shunsShortcut });
  return lines.join("\n");
}

test("what was answered durable outlasts every crash in 300 random walks with disks", () => {
  const totals = { powerCuts: 0, lostDisks: 0, durable: 0, acknowledged: 0 };
  for (let seed = 1; seed <= 300; seed++) {
    const { violation, world } = walk(seed, undefined, { hasDisks: true });
    assert.equal(violation, undefined, `seed ${seed}`);
    totals.powerCuts += world.powerCutCount;
    totals.lostDisks += world.lostDiskCount;
    totals.durable += world.durable.size;
    totals.acknowledged += world.acknowledged.size;
  }
  for (const [what, count] of Object.entries(totals)) {
    assert.ok(count >= 20, `${what} happened ${count} times: the walk proves too little`);
  }
});
