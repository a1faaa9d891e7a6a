/** The time axis of a task's page. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { timeScale } from "../../src/console/time-scale.ts";

const weekMs = 7 * 86_400_000;
const step = (from: number, to: number) => ({ from, to, isExact: true });
const sleep = (from: number, to: number) => ({ from, to, isExact: false });

test("a week's sleep takes a quarter of the axis, and steps keep their proportions", () => {
  const scale = timeScale([step(0, 10), sleep(10, weekMs), step(weekMs, weekMs + 20)]);
  assert.deepEqual([...scale.positions.values()], [0, 0.25, 0.5, 1]);
  assert.equal(scale.timeAt(0.75), weekMs + 10);
});

test("a sleep is not folded while a step runs beside it", () => {
  assert.equal(timeScale([sleep(0, weekMs), step(0, weekMs)]).isFolded, false);
});

test("a lone sleep fills the axis, and a step that takes no time has a position", () => {
  assert.equal(timeScale([sleep(0, weekMs)]).positions.get(weekMs), 1);
  assert.equal(timeScale([step(5, 5)]).positions.get(5), 0);
});
