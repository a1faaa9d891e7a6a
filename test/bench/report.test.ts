/** What is made of measurements: medians of ratios, verdicts, tables, and runs that say nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "prettier";
import { clusterBenches, w1 } from "../../bench/cluster/benches.ts";
import { comparisons } from "../../bench/cluster/comparisons.ts";
import type { Target } from "../../bench/lib/cluster-bench.ts";
import { Latencies } from "../../bench/lib/latencies.ts";
import { isSameLoad, type Load } from "../../bench/lib/load.ts";
import { describeMachine } from "../../bench/lib/machine.ts";
import { markdown } from "../../bench/lib/markdown.ts";
import type { Cell } from "../../bench/lib/measure.ts";
import type { Measurement } from "../../bench/lib/measurement.ts";
import { htmlPage } from "../../bench/lib/page.ts";
import { clusterReport, type ClusterReport, type Report } from "../../bench/lib/report.ts";
import { median, medianRatio } from "../../bench/lib/statistics.ts";
import type { SubjectName } from "../../bench/lib/subjects.ts";
import { partTable } from "../../bench/lib/tables.ts";
import { judge } from "../../bench/lib/verdicts.ts";
import { withoutMissing } from "../../bench/peers/needs.ts";

const saturating: Load = { type: "closed", concurrency: 256 };

function cell(subject: SubjectName, rates: readonly number[], special = {}): Cell {
  const measurements = rates.map((callsPerS): Measurement => {
    const us = callsPerS === 0 ? 0 : 1e6 / callsPerS;
    return {
      callsPerS,
      callsInAll: callsPerS,
      clientUsPerCall: 1,
      serverUsPerCall: 1,
      p50Us: us,
      p90Us: us,
      p99Us: 2 * us,
      p999Us: 2 * us,
      maxUs: 2 * us,
      ...special,
    };
  });
  return { subject, load: saturating, measurements };
}

function reportOf(...clusters: ClusterReport[]): Report {
  const parts = [{ work: "one", part: "src/wire", clientUs: 1, serverUs: 2 }];
  const machine = describeMachine();
  return { machine, repetitions: 2, peers: ["redis-server 8.8.0"], clusters, micro: [], parts };
}

test("a ratio is the median of the ratios within each repetition", () => {
  assert.equal(median([3, 1, 2]), 2);
  assert.equal(median([4, 1, 2, 3]), 2.5);
  // In the second repetition something slowed both down.
  assert.equal(medianRatio([50, 5, 52], [100, 10, 100]), 0.5);
});

test("a run in which the batched reference is below 4 echoes is invalid, and says so", () => {
  const product = cell("latticework", [300, 300]);
  const echo = cell("raw-echo", [100, 100]);
  const good = clusterReport(w1, [product, cell("batched-counter", [600, 600]), echo]);
  assert.equal(good.invalid, undefined);
  const ratios = good.rows[0]?.ratios.map(({ reference, throughput }) => [reference, throughput]);
  assert.deepEqual(ratios, [
    ["batched-counter", 0.5],
    ["raw-echo", 3],
  ]);
  const bad = clusterReport(w1, [product, cell("batched-counter", [390, 390]), echo]);
  assert.match(bad.invalid ?? "", /3\.90 × the raw echo at c = 256, below 4/);
});

test("a run in which a subject answered nothing is invalid, and has no ratio to it", () => {
  const cells = [
    cell("latticework", [300, 300]),
    cell("batched-counter", [600, 0]),
    cell("raw-echo", [0, 0]),
  ];
  const report = clusterReport(w1, cells);
  assert.match(report.invalid ?? "", /batched-counter answered no call .* at c = 256.*--ms/);
  for (const { ratios } of report.rows) {
    for (const { throughput } of ratios) assert.ok(Number.isFinite(throughput));
  }
  const silent = clusterReport(
    w1,
    w1.subjects.map((subject) => cell(subject, [0])),
  );
  assert.doesNotMatch(htmlPage(reportOf(report, silent)), /NaN|Infinity|undefined/);
});

test("a start is judged by how much later it is ready than that of a commit", () => {
  const [target] = comparisons["start"]!("HEAD").targets!;
  const verdict = (startMs: number) => {
    const cells = [cell("tree", [1], { startMs }), cell("baseline", [1], { startMs: 300 })];
    const load = target!.of[1];
    const young = cells.map((one) => ({ ...one, load }));
    const { value, verdict: said } = judge(target!, young, 2);
    return [value, said];
  };
  assert.deepEqual(verdict(700), [400, "met"]);
  assert.deepEqual(verdict(900), [600, "missed"]);
});

test("the time of a call has a column for each work, and small parts count in the sum only", () => {
  const { head, rows } = partTable([
    { work: "one", part: "src/wire", clientUs: 1, serverUs: 20 },
    { work: "one", part: "src/ring", clientUs: 0.2, serverUs: 0 },
    { work: "single", part: "ws", clientUs: 3, serverUs: 4 },
  ]);
  assert.deepEqual(head, ["part", "one", "single"]);
  assert.deepEqual(rows, [
    ["src/wire", "1.0 + 20", "0.0 + 0.0"],
    ["ws", "0.0 + 0.0", "3.0 + 4.0"],
    ["in all", "1.2 + 20", "3.0 + 4.0"],
  ]);
});

test("a target is judged by the median of its ratios, and lost updates by the worst repetition", () => {
  const target: Target = {
    name: "one",
    says: "calls/s",
    measured: "callsPerS",
    of: ["latticework", saturating],
    to: ["redis", saturating],
    atLeast: 2.5,
  };
  const cells = [
    cell("latticework", [200, 300, 330], { lost: 0 }),
    cell("redis", [100, 100, 100], { lost: 1 }),
  ];
  const judged = judge(target, cells, 2);
  assert.deepEqual([judged.value, judged.spread, judged.wanted], [3, [2, 3.3], "≥ 2.5 ×"]);
  assert.equal(judged.verdict, "met");
  assert.equal(judge({ ...target, atLeast: 3.1 }, cells, 2).verdict, "missed");
  assert.equal(judge({ ...target, coresMin: 3 }, cells, 2).reason, "needs 3 processors");
  assert.equal(judge(target, cells.slice(0, 1), 2).reason, "not measured");

  const lost = cell("latticework", [1, 1, 1]);
  const measurements = lost.measurements.map((one, index) => ({
    ...one,
    lost: index === 0 ? 1 : 0,
  }));
  const none = { name: "hot", says: "lost", measured: "lost", atMost: 0 } as const;
  const worst = judge({ ...none, of: ["latticework", saturating] }, [{ ...lost, measurements }], 2);
  assert.deepEqual([worst.value, worst.verdict], [1, "missed"]);
});

test("every target is of something that its bench measures", () => {
  for (const { name, subjects, loads, targets = [] } of clusterBenches) {
    for (const { of, to = of } of targets) {
      for (const [subject, load] of [of, to]) {
        const hasLoad = loads.some((one) => isSameLoad(one, load));
        assert.ok(subjects.includes(subject) && hasLoad, `${name}: ${subject}`);
      }
    }
  }
});

test("what needs another system is left out where that is missing, and named", () => {
  const { bench, leftOut } = withoutMissing(w1, (need) => need === "ioredis");
  assert.deepEqual(bench.subjects, ["latticework", "batched-counter", "raw-echo"]);
  assert.deepEqual(leftOut, [
    { subject: "redis", missing: ["redis-server"] },
    { subject: "moleculer", missing: ["moleculer"] },
  ]);
  assert.deepEqual(withoutMissing(w1, () => true).bench, w1);
});

test("Markdown can be pasted into a page as it is", async () => {
  const cells = [
    cell("latticework", [3_000, 3_000]),
    cell("batched-counter", [6_000, 6_000], { lost: 600 }),
    cell("raw-echo", [1_000, 1_000]),
  ];
  const text = `${markdown(reportOf(clusterReport(w1, cells)), "npm run bench -- w1")}\n`;
  assert.ok(await check(text, { parser: "markdown", printWidth: 100 }), text);
  assert.match(text, /^`npm run bench -- w1` on .* beside redis-server 8\.8\.0; medians of 2 /);
  assert.match(
    text,
    /\| one +\| calls\/s beside batches .* \| 0\.5 +\| 0\.5 – 0\.5 +\| ≥ 0\.6 × +\| missed/,
  );
  assert.match(text, /\| batched-counter +\| 6,000\/s, 167 µs, 10 % lost +\|/);
  assert.match(text, /\| src\/wire +\| 1\.0 \+ 2\.0 +\|/);
});

test("latencies are summed up exactly", () => {
  const latencies = new Latencies();
  for (let us = 1_000; us >= 1; us--) latencies.record(us / 1_000);
  const { p50Us, p99Us, maxUs } = latencies.summary();
  assert.deepEqual([p50Us, p99Us, maxUs], [500, 990, 1_000]);
  latencies.clear();
  assert.equal(latencies.summary().p50Us, 0);
});
