/** The formulas, by table. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { retransmitLimit } from "../../src/membership/dissemination/gossip.ts";
import { ProbeTiming } from "../../src/membership/detection/probe-timing.ts";
import { watchedBy } from "../../src/membership/detection/prober.ts";
import { pushPullFactor } from "../../src/membership/dissemination/push-pull.ts";
import { Suspicions } from "../../src/membership/detection/suspicions.ts";

function table<Row extends readonly unknown[]>(
  rows: readonly (readonly [...Row, number])[],
  compute: (...row: Row) => number,
): void {
  for (const row of rows) {
    const expected = row.at(-1) as number;
    const actual = compute(...(row.slice(0, -1) as unknown as Row));
    assert.ok(Math.abs(actual - expected) < 0.5, `${row.join(", ")}: got ${actual}`);
  }
}

test("a suspicion grows with the logarithm of the cluster and shrinks with each who agrees", () => {
  table<[number, number]>(
    [
      [1, 0, 4000],
      // Too few others could confirm it.
      [3, 0, 4000],
      [3, 1, 4000],
      [4, 0, 24_000],
      [10, 0, 24_000],
      [10, 1, 11_381],
      [10, 2, 4000],
      [10, 3, 4000],
      [30, 2, 5908],
      [100, 2, 8000],
      [1000, 0, 72_000],
      [1000, 2, 12_000],
    ],
    (memberCount, confirmations) => {
      const suspicions = new Suspicions();
      suspicions.start("x", "accuser", memberCount, 0);
      for (let n = 0; n < confirmations; n++) suspicions.confirm("x", `witness ${n}`);
      return suspicions.nextDueAt;
    },
  );
});

test("a probe's timeout follows the round trips within bounds and the node's own health", () => {
  table<[number, number]>(
    [
      [0, 0, 500],
      [100, 0, 500],
      [200, 0, 800],
      [5000, 0, 2000],
      [0, 8, 4500],
      [200, 1, 1600],
    ],
    (roundTripMs, health) => {
      const timing = new ProbeTiming();
      timing.answered(roundTripMs);
      timing.changeHealth(health);
      assert.equal(timing.periodMs, 1000 * (health + 1));
      assert.equal(timing.relayMs, (0.8 * timing.timeoutMs) / (health + 1));
      return timing.timeoutMs;
    },
  );
});

test("one outlier among a hundred round trips changes nothing, and old ones are forgotten", () => {
  const timing = new ProbeTiming();
  timing.answered(300);
  for (let count = 0; count < 98; count++) timing.answered(1);
  timing.answered(400);
  assert.equal(timing.timeoutMs, 1200);
  for (let count = 0; count < 100; count++) timing.answered(150);
  assert.equal(timing.timeoutMs, 600);
});

test("health stays within 0 and 8, and a slow event loop counts against it", () => {
  const timing = new ProbeTiming();
  timing.changeHealth(-1);
  assert.equal(timing.health, 0);
  timing.loopDelay(250);
  assert.equal(timing.health, 0);
  timing.loopDelay(251);
  assert.equal(timing.health, 1);
  timing.loopDelay(1001);
  assert.equal(timing.health, 4);
  timing.changeHealth(20);
  assert.equal(timing.health, 8);
  timing.changeHealth(-1);
  assert.equal(timing.health, 7);
});

test("news is retold often enough to reach everybody, and to all others in small clusters", () => {
  table<[number]>(
    [
      [1, 4],
      [2, 4],
      [5, 4],
      [6, 5],
      [10, 9],
      [12, 11],
      [30, 13],
      [99, 14],
      [1000, 16],
      [10_000, 20],
    ],
    retransmitLimit,
  );
});

test("push/pull becomes rarer above 32 members", () => {
  table<[number]>(
    [
      [1, 1],
      [32, 1],
      [33, 2],
      [64, 2],
      [65, 3],
      [1000, 6],
    ],
    pushPullFactor,
  );
});

test("every member is looked after by three others, whoever comes and goes", () => {
  const all = Array.from({ length: 40 }, (_, index) => `node-${index}`);
  for (const ids of [all, all.slice(0, 30), all.slice(7)]) {
    const watchers = new Map<string, number>();
    for (const self of ids) {
      const watched = watchedBy(self, ids);
      assert.equal(new Set(watched).size, 3);
      assert.ok(!watched.includes(self));
      for (const id of watched) watchers.set(id, (watchers.get(id) ?? 0) + 1);
    }
    assert.deepEqual([...new Set(watchers.values())], [3]);
  }
  assert.deepEqual(watchedBy("a", ["b", "a"]), ["b"]);
  assert.deepEqual(watchedBy("a", []), []);
});
