/** The tables of the README and of the page on performance, made from the report of one run. */
import { cartCalls } from "../cluster/carts/data.ts";
import { endpoints } from "../cluster/realworld/data.ts";
import { everydayFigures, labelOf, type EverydayFigure } from "../cluster/everyday/bench.ts";
import { flowTargets } from "../cluster/flow-bench.ts";
import { capacity, describeLayout, placeOf, type Operation } from "../cluster/scale-out/bench.ts";
import { layoutNames, layouts } from "../cluster/scale-out/layouts.ts";
import type { Place } from "../lib/cluster-bench.ts";
import { table } from "../lib/markdown.ts";
import type { ClusterRow, Report } from "../lib/report.ts";
import type { SubjectName } from "../lib/subjects.ts";
import { memory, origin, time } from "../lib/tables.ts";
import { cellAt, judge, number } from "../lib/verdicts.ts";
import { median } from "../lib/statistics.ts";
import { runOf } from "./own-runs.ts";

type Rows = readonly ClusterRow[];

const missing = "not measured";
const [one, many] = [1, 256];

/** The rows of each table that lists systems. */
const systems: Record<string, Partial<Record<SubjectName, string>>> = {
  "in-memory": {
    latticework: "Latticework",
    redis: "Redis, `INCR`",
    moleculer: "Moleculer",
    "latticework-by-undici": "Latticework over HTTP",
    "redis-function": "a function in front of Redis, over HTTP",
  },
  "on-disk": {
    "one-durable": "Latticework",
    "one-durable-by-undici": "Latticework over HTTP",
    restate: "Restate, over HTTP",
    "durable-objects": "Durable Objects on `workerd`, over HTTP",
    "redis-function-durable": "a function in front of Redis, over HTTP",
  },
  steps: {
    "one-durable-stepping": "Latticework, `task.step`",
    "restate-stepping": "Restate, `ctx.run`",
  },
  "three-copies": {
    "latticework-replicated": "Latticework, in memory",
    "redis-replicated": "Redis, in memory",
    "latticework-durable": 'Latticework, `acks: "durable"`',
    "redis-durable": "Redis, `appendfsync always`",
  },
};

const comparisons: readonly (readonly [peer: string, setup: string, SubjectName, SubjectName])[] = [
  ["Redis", "one server, in memory", "latticework", "redis"],
  ["Redis", "three copies, in memory", "latticework-replicated", "redis-replicated"],
  ["Redis", "three copies, on disk", "latticework-durable", "redis-durable"],
  ["Moleculer", "one server, in memory", "latticework", "moleculer"],
  ["Node.js and Redis", "one server, in memory, HTTP", "latticework-by-undici", "redis-function"],
  [
    "Node.js and Redis",
    "one server, on disk, HTTP",
    "one-durable-by-undici",
    "redis-function-durable",
  ],
  [
    "Durable Objects (`workerd`)",
    "one server, on disk, HTTP",
    "one-durable-by-undici",
    "durable-objects",
  ],
  ["Restate", "one server, on disk, HTTP", "one-durable-by-undici", "restate"],
  ["Restate", "one server, on disk, task steps", "one-durable-stepping", "restate-stepping"],
];

type Pair = readonly [ours: SubjectName, theirs: SubjectName];
const site: Pair = ["realworld", "realworld-postgres"];
const cartsByClient: Pair = ["carts", "carts-in-redis"];
const cartsByHttp: Pair = ["carts-by-http", "carts-in-redis"];

const callsOnRestate: Pair = ["one-durable-by-undici", "restate"];
const callsOnWorkerd: Pair = ["one-durable-by-undici", "durable-objects"];
const stepsOnRestate: Pair = ["one-durable-stepping", "restate-stepping"];

const flights: Pair = ["flights-on-three", "flights-on-redis"];
const flightsOnNewNodes: Pair = ["flights-on-three-new", "flights-on-redis"];
const bankOnOne: Pair = ["bank-on-one", "bank-postgres"];
const bankOnThree: Pair = ["bank-on-three", "bank-postgres-standbys"];
const tpccOnThree: Pair = ["tpcc-on-three", "tpcc-postgres-standbys"];
const flightsInOnePartition: Pair = ["flights-one-partition", "flights-on-redis"];
const bankInOnePartition: Pair = ["bank-one-partition", "bank-postgres-standbys"];
const tpccInOnePartition: Pair = ["tpcc-one-partition", "tpcc-postgres-standbys"];

/** A row that compares two systems. Its load is named by an operation, or by a number of callers. */
type Work = readonly [work: string, peer: string, Pair, load?: string | number];

const works: Record<string, readonly Work[]> = {
  headline: [
    ["a blogging site's mix of requests, one node", "Node.js and PostgreSQL", site, "mix"],
    ["adding to a cart, one node", "Node.js and Redis", cartsByClient, "add to a map of 20"],
    ["a durable counter over HTTP, one node", "Restate", callsOnRestate, many],
    ["the same", "Durable Objects on `workerd`", callsOnWorkerd, many],
    ["durable steps of a task, one node", "Restate", stepsOnRestate, many],
    ["durable transfers, three nodes", "PostgreSQL, two standbys", bankOnThree, "uniform"],
    ["the flights of `npm start`, three warm nodes", "Redis, two replicas", flights],
    ["the same on three new nodes", "Redis, two replicas", flightsOnNewNodes],
  ],
  counters: [["one node, 256 callers", "Redis", ["latticework", "redis"], many]],
  flights: [
    ["three warm nodes", "Redis", flights],
    ["three warm nodes, one partition", "Redis", flightsInOnePartition],
    ["three new nodes", "Redis", flightsOnNewNodes],
    ["one warm node", "Redis", ["flights-on-one", "flights-on-redis"]],
    ["three warm nodes", "the floor", ["flights-on-three", "flights-floor"]],
  ],
  transactions: [
    ["uniform transfers, one node", "one server", bankOnOne, "uniform"],
    ["Zipf transfers, one node", "one server", bankOnOne, "zipf"],
    ["the mix, one node", "one server", ["tpcc-on-one", "tpcc-postgres"]],
    ["uniform transfers, three nodes", "two standbys", bankOnThree, "uniform"],
    ["Zipf transfers, three nodes", "two standbys", bankOnThree, "zipf"],
    ["the mix, three nodes", "two standbys", tpccOnThree],
    [
      "uniform transfers, three nodes, one partition",
      "two standbys",
      bankInOnePartition,
      "uniform",
    ],
    ["Zipf transfers, three nodes, one partition", "two standbys", bankInOnePartition, "zipf"],
    ["the mix, three nodes, one partition", "two standbys", tpccInOnePartition],
  ],
};

/** Returns the name of the run that has made a report. */
export function runOfReport({ clusters }: Report): string {
  return runOf(clusters[0]?.name ?? "");
}

/**
 * Replaces what stands between each `<!-- figures: NAME -->` and the next `<!-- end -->`, unless those
 * figures belong to another run.
 */
export function withFigures(page: string, report: Report): string {
  return page.replace(
    /(<!-- figures: (\S+) -->).*?(<!-- end -->)/gs,
    (block, start: string, name: string, end: string) =>
      runOf(name) === runOfReport(report)
        ? [start, figures(name, report), end].join("\n\n")
        : block,
  );
}

function figures(name: string, report: Report): string {
  // A subject that stalled for a whole measurement has no meaningful ratios. The run names it.
  const rows = report.clusters
    .flatMap((cluster) => cluster.rows)
    .filter(({ measurements }) => measurements.every(({ callsPerS }) => callsPerS > 0));
  if (works[name] !== undefined) return workTable(rows, works[name]);
  if (name === "ratios") return ratioTable(rows);
  if (name === "application") return applicationTable(rows);
  if (name === "carts") return cartTable(rows);
  if (name === "flow") return flowTable(rows);
  if (name === "scale-out-mix") return scaleOutTable(rows, "mix");
  if (name === "scale-out-calls") return scaleOutTable(rows, "calls");
  if (name === "everyday") return everydayTable(report);
  if (/(^|-)run$/.test(name)) return describeRun(report);
  const labels = systems[name];
  if (labels === undefined) throw new Error(`there are no figures called ${name}`);
  return table({
    head: ["", "one caller", "median latency", `${many} callers`, "median latency", "p99"],
    rows: Object.entries(labels).map(([subject, label]) => {
      const [alone, busy] = [rowOf(rows, subject, one), rowOf(rows, subject, many)];
      return [
        label,
        ...(alone ? [rate(alone), time(alone.p50Us)] : [missing, ""]),
        ...(busy ? [rate(busy), time(busy.p50Us), time(busy.p99Us)] : [missing, "", ""]),
      ];
    }),
  });
}

function ratioTable(rows: Rows): string {
  return table({
    head: ["compared with", "both with", "one caller", `${many} callers`],
    rows: comparisons.map(([peer, setup, ...subjects]) => {
      const cells = [one, many].map((callers) => {
        const [ours, theirs] = subjects.map((name) => rowOf(rows, name, callers)?.measurements);
        if (ours === undefined || theirs === undefined) return missing;
        const ratios = ours.map(({ callsPerS }, index) => callsPerS / theirs[index]!.callsPerS);
        return withRange(median(ratios), ratios);
      });
      return [peer, setup, ...cells];
    }),
  });
}

function workTable(rows: Rows, listed: readonly Work[]): string {
  return table({
    head: ["work", "Latticework", "compared with", "its rate", "per processor second"],
    rows: listed.map(([work, peer, pair, load]) => [
      work,
      rateAt(rows, pair[0], load),
      peer,
      rateAt(rows, pair[1], load),
      efficiency(rows, pair, load),
    ]),
  });
}

function applicationTable(rows: Rows): string {
  return table({
    head: ["request", "Latticework", "PostgreSQL", "per processor second"],
    rows: ["mix", ...Object.keys(endpoints)].map((operation) => [
      operation,
      ...site.map((subject) => rateAt(rows, subject, operation)),
      efficiency(rows, site, operation),
    ]),
  });
}

function cartTable(rows: Rows): string {
  return table({
    head: ["call", "Redis", "client", "per processor second", "HTTP", "per processor second"],
    rows: Object.keys(cartCalls).map((operation) => [
      operation,
      rateAt(rows, "carts-in-redis", operation),
      ...[cartsByClient, cartsByHttp].flatMap((pair) => [
        rateAt(rows, pair[0], operation),
        efficiency(rows, pair, operation),
      ]),
    ]),
  });
}

/** Our calls per second of the servers' processor time, divided by theirs. */
function efficiency(rows: Rows, pair: Pair, load: Work[3]): string {
  const [ours, theirs] = pair.map((subject) => rowOf(rows, subject, load)?.measurements);
  if (ours === undefined || theirs === undefined) return missing;
  const ratios = ours.map((own, index) => theirs[index]!.serverUsPerCall / own.serverUsPerCall);
  return withRange(median(ratios), ratios);
}

function rateAt(rows: Rows, subject: SubjectName, load: Work[3]): string {
  const row = rowOf(rows, subject, load);
  return row === undefined ? missing : rate(row);
}

function flowTable(rows: Rows): string {
  return table({
    head: ["", "measured", "plain calls", "ratio"],
    rows: flowTargets.map((target) => {
      const figure = (place: Place): string => {
        const row = cellAt(place, rows);
        if (row === undefined) return missing;
        return target.measured === "callsPerS" ? rate(row) : time(row.serverUsPerCall);
      };
      const { says, value, spread = [] } = judge(target, rows, Infinity);
      const ratio = value === undefined ? "" : withRange(value, spread);
      return [says, figure(target.of), figure(target.to), ratio];
    }),
  });
}

/**
 * Only the mix has a capacity, because the rounds of plain calls vary too much for one. The nodes hold
 * the data of both operations, so their memory is shown once too.
 */
function scaleOutTable(rows: Rows, operation: Operation): string {
  const isMix = operation === "mix";
  return table({
    head: ["", "processor time", "unlinked", ...(isMix ? ["capacity", "memory per node"] : [])],
    rows: layoutNames.map((layout) => {
      const isAlone = layouts[layout].nodeCount === 1;
      const cluster = cellAt(placeOf(layout, operation, "cluster"), rows);
      const unlinked = cellAt(placeOf(layout, operation, "unlinked"), rows);
      const timeOf = (row?: ClusterRow) => (row ? time(row.serverUsPerCall) : missing);
      const cells = [describeLayout(layout), timeOf(cluster), isAlone ? "" : timeOf(unlinked)];
      if (!isMix) return cells;
      const { value, spread = [] } = judge(capacity(layout, operation, "cluster"), rows, Infinity);
      const gain = value === undefined ? missing : withRange(value, spread);
      return [...cells, isAlone ? "1 ×" : gain, cluster ? memory(cluster) : ""];
    }),
  });
}

function everydayTable({ clusters }: Report): string {
  const targets = clusters.flatMap((cluster) => cluster.targets);
  return table({
    head: ["", "three nodes", "lowest and highest"],
    rows: Object.entries(everydayFigures).map(([figure, [what, unit]]) => {
      const label = labelOf(figure as EverydayFigure);
      const { value, spread = [] } = targets.find(({ says }) => says === label) ?? {};
      if (value === undefined) return [what, missing, ""];
      const range = spread[0] === spread[1] ? "" : spread.map(twoDigits).join(" to ");
      return [what, `${twoDigits(value)} ${unit}`, range];
    }),
  });
}

function describeRun(report: Report): string {
  const remarks = report.clusters.flatMap(({ title, rows, invalid }) => {
    const count = rows[0]?.measurements.length ?? report.repetitions;
    return [
      ...(count < report.repetitions ? [`${title}: there was time for only ${count}.`] : []),
      ...(invalid === undefined ? [] : [`Left out: ${invalid}.`]),
    ];
  });
  return [`Measured on ${origin(report)}.`, ...remarks].join("\n\n");
}

function rowOf(rows: Rows, name: string, wanted: Work[3]): ClusterRow | undefined {
  return rows.find(
    ({ subject, load }) =>
      subject === name &&
      load.type === "closed" &&
      [load.concurrency, load.operation].includes(wanted),
  );
}

function rate({ callsPerS }: ClusterRow): string {
  return `${number(callsPerS)}/s`;
}

/** A ratio is left out if its repetitions show neither which side is ahead, nor that both are close. */
function withRange(ratio: number, all: readonly number[]): string {
  const [lowest, highest] = [Math.min(...all), Math.max(...all)];
  if (lowest < 1 && highest > 1 && highest > 2 * lowest) return "unclear";
  return `${twoDigits(ratio)} × (${twoDigits(lowest)} to ${twoDigits(highest)})`;
}

function twoDigits(value: number): string {
  return value.toLocaleString("en-US", {
    minimumSignificantDigits: 2,
    maximumSignificantDigits: 2,
  });
}
