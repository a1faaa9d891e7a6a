/** The published figures: where they come from, and what keeps wrong ones out. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { everydayBench, labelOf } from "../../bench/cluster/everyday/bench.ts";
import { scaleOutBenches } from "../../bench/cluster/scale-out/bench.ts";
import { awaitArrivals, sumOverKeys } from "../../bench/lib/arrivals.ts";
import { everyPlace, type ClusterBench } from "../../bench/lib/cluster-bench.ts";
import { loadName } from "../../bench/lib/load.ts";
import { describeMachine } from "../../bench/lib/machine.ts";
import { clusterReport, type Report } from "../../bench/lib/report.ts";
import type { SubjectName } from "../../bench/lib/subjects.ts";
import { judgeRepetitions } from "../../bench/lib/verdicts.ts";
import { flowBench } from "../../bench/cluster/flow-bench.ts";
import { publishedBenches } from "../../bench/publish/benches.ts";
import { withFigures } from "../../bench/publish/figures.ts";
import { pages } from "../../bench/publish/write.ts";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";

const text = pages.map((page) => readFileSync(path.join(repositoryRoot, page), "utf8")).join("");
const placesOf = (bench: ClusterBench) => bench.places ?? everyPlace(bench.subjects, bench.loads);

/** Makes the report of a run in which all other subjects answered 100 calls per second. */
function reportWith(
  rates: Partial<Record<SubjectName, number>>,
  benches = publishedBenches,
): Report {
  const latencies = { p50Us: 1, p90Us: 1, p99Us: 1, p999Us: 1, maxUs: 1 };
  const rest = { ...latencies, callsInAll: 1, clientUsPerCall: 1, serverUsPerCall: 1 };
  const clusters = benches.map((bench) => {
    const cells = placesOf(bench).map(([subject, load]) => {
      const busiestUsPerCall = subject.startsWith("unlinked") ? 2 : 3;
      const measurements = [{ ...rest, busiestUsPerCall, callsPerS: rates[subject] ?? 100 }];
      return { subject, load, measurements, bytesPerServer: 50 * 2 ** 20 };
    });
    return clusterReport(bench, cells);
  });
  return { machine: describeMachine(), repetitions: 1, peers: [], clusters, micro: [], parts: [] };
}

test("the published run measures no work twice", () => {
  const names = publishedBenches.flatMap(placesOf).map(([name, load]) => name + loadName(load));
  assert.equal(new Set(names).size, names.length);
});

test("the runs fill every table, also where Latticework loses", () => {
  const flows = withFigures(text, reportWith({}, [flowBench]));
  assert.match(flows, /^\| sends from one key to another.*\| 100\/s +\| 100\/s +\|/m);
  const filled = withFigures(flows, reportWith({ moleculer: 400 }));
  assert.doesNotMatch(filled, /not measured|not judged|\bNaN\b/i);
  assert.match(filled, /^\| Moleculer .*(\| 0\.25 × \(0\.25 to 0\.25\) +){2}\|$/m);
});

test("capacity follows from the busiest nodes, and is published without the other figures", () => {
  const others = withFigures(text, reportWith({ restate: 777 }));
  const both = withFigures(others, reportWith({}, scaleOutBenches));
  assert.match(both, /^\| 3 nodes, durable .*\| 2\.0 × \(2\.0 to 2\.0\) +\| 50 MiB +\|$/m);
  assert.match(both, /^\| 6 nodes .*\| 4\.0 × \(4\.0 to 4\.0\) +\|/m);
  assert.match(both, /777\/s/);
  assert.doesNotMatch(both, /not measured|\bNaN\b/);
  assert.match(withFigures(both, reportWith({})), /\| 50 MiB +\|/);
});

test("the cost of everyday work is published without the other figures", () => {
  const report = reportWith({}, [everydayBench]);
  const targets = [judgeRepetitions({ name: "everyday", says: labelOf("order") }, [31, 20, 24])];
  const clusters = report.clusters.map((cluster) => ({ ...cluster, targets }));
  const others = withFigures(text, reportWith({ restate: 777 }));
  const both = withFigures(others, { ...report, clusters });
  assert.match(both, /777\/s/);
  const row = /^\| processor time for an order +\| 24 ms +\| 20 to 31 +\|$/m;
  assert.match(withFigures(both, reportWith({})), row);
});

test("a ratio is left out if its repetitions are far apart and show no winner", () => {
  const cellFor = (...ratios: number[]) => {
    const report = reportWith({});
    const clusters = report.clusters.map((cluster) => ({
      ...cluster,
      rows: cluster.rows.map((row) => ({
        ...row,
        measurements: ratios.map((ratio) => ({
          ...row.measurements[0]!,
          callsPerS: row.subject === "latticework" ? ratio : 1,
        })),
      })),
    }));
    return /^\| Moleculer .*\| (.*?) +\|$/m.exec(withFigures(text, { ...report, clusters }))![1];
  };
  assert.equal(cellFor(0.39, 0.89, 4.3), "unclear");
  assert.equal(cellFor(0.83, 1, 1.1), "1.0 × (0.83 to 1.1)");
  assert.equal(cellFor(1.4, 2.1, 7.4), "2.1 × (1.4 to 7.4)");
});

test("a subject without figures is named, and keeps none from an earlier run", () => {
  const earlier = withFigures(text, reportWith({ restate: 777 }));
  assert.match(earlier, /777\/s/);
  const later = withFigures(earlier, reportWith({ restate: 0 }));
  assert.doesNotMatch(later, /777\/s/);
  assert.match(later, /Restate, over HTTP +\| not measured.*Left out: restate/s);
});

test("messages may arrive late, but a lost or repeated one fails the measurement", async () => {
  let count = 0;
  await awaitArrivals(3, async () => ++count, Infinity);
  const arrived = () => sumOverKeys(500, async () => 2);
  await assert.rejects(awaitArrivals(1_001, arrived, 1), /1000 of 1001 messages arrived/);
  await assert.rejects(awaitArrivals(999, arrived), /1000 of 999 messages arrived/);
});
