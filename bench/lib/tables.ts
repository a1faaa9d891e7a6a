/** A report as tables of text: the same cells for a terminal, a page and Markdown. */
import { loadName } from "./load.ts";
import type { ClusterReport, ClusterRow, Report } from "./report.ts";
import type { MicroResult } from "./micro.ts";
import type { PartTime } from "./parts.ts";
import { number, type JudgedTarget } from "./verdicts.ts";

export interface Table {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** On what it was measured, and how. */
export function origin({ machine, repetitions, peers, clusters, micro }: Report): string {
  const { processor, cores, memoryGiB, system, node, commit, date, loadAverage } = machine;
  const beside = peers.length === 0 ? "" : `, beside ${peers.join(", ")}`;
  const isRepeated = clusters.length + micro.length > 0;
  const method = isRepeated ? `medians of ${repetitions} interleaved repetitions` : "one run";
  return (
    `${processor}, ${cores} cores, ${memoryGiB} GiB, ${system}, Node.js ${node}, ` +
    `commit ${commit}, ${date.slice(0, 10)}, load ${loadAverage}${beside}; ${method}`
  );
}

export function targetTable(targets: readonly JudgedTarget[]): Table {
  return {
    head: ["target", "what is compared", "measured", "spread", "wanted", ""],
    rows: targets.map(({ name, says, value, spread, wanted, verdict, reason }) => [
      name,
      says,
      value === undefined ? "" : number(value),
      spread?.map(number).join(" – ") ?? "",
      wanted,
      reason ?? verdict,
    ]),
  };
}

/** × is throughput, its median ratio. */
export function clusterTable({ rows }: ClusterReport): Table {
  const references = [...new Set(rows.flatMap((row) => row.ratios.map((r) => r.reference)))];
  const countsLost = rows.some((row) => lostShare(row) !== undefined);
  const isWeighed = rows.some((row) => row.bytesPerServer !== undefined);
  return {
    head: [
      ...["", "load", "calls/s", "p50", "p99", "CPU µs: client + servers"],
      ...(countsLost ? ["lost"] : []),
      ...(isWeighed ? ["memory per server"] : []),
      ...references.map((reference) => `× ${reference}`),
    ],
    rows: rows.map((row) => [
      row.subject,
      loadName(row.load),
      rate(row),
      time(row.p50Us),
      time(row.p99Us),
      `${row.clientUsPerCall.toFixed(2)} + ${row.serverUsPerCall.toFixed(2)}`,
      ...(countsLost ? [lostShare(row) ?? ""] : []),
      ...(isWeighed ? [memory(row)] : []),
      ...references.map(
        (name) => row.ratios.find((r) => r.reference === name)?.throughput.toFixed(3) ?? "",
      ),
    ]),
  };
}

/** A line for each subject, a column for each load: rate and median latency. */
export function summaryTable({ rows }: ClusterReport): Table {
  const loads = [...new Set(rows.map(({ load }) => loadName(load)))];
  const subjects = [...new Set(rows.map(({ subject }) => subject))];
  const cell = (row: ClusterRow): string => {
    const lost = lostShare(row);
    return `${rate(row)}/s, ${time(row.p50Us)}${lost === undefined ? "" : `, ${lost} lost`}`;
  };
  return {
    head: ["", ...loads],
    rows: subjects.map((subject) => {
      const own = rows.filter((row) => row.subject === subject);
      const byLoad = new Map(own.map((row) => [loadName(row.load), cell(row)]));
      return [subject, ...loads.map((load) => byLoad.get(load) ?? "")];
    }),
  };
}

export function microTable(results: readonly MicroResult[]): Table {
  return {
    head: ["bench", "task", "ns/operation", "samples", "ratio"],
    rows: results.map(({ bench, task, nsPerOperation, samples, ratio }) => [
      bench,
      task,
      Math.round(nsPerOperation).toLocaleString("en-US"),
      samples.toLocaleString("en-US"),
      ratio?.toFixed(3) ?? "",
    ]),
  };
}

export const partTitle = "Where the processor time of a call goes: µs of client + nodes";

/** A column for each work. Parts that nowhere take a fiftieth are left out, but for the sum. */
export function partTable(parts: readonly PartTime[]): Table {
  const works = [...new Set(parts.map(({ work }) => work))];
  const sum = (work: string, part?: string): readonly [client: number, servers: number] =>
    parts
      .filter((one) => one.work === work && (part ?? one.part) === one.part)
      .reduce(([client, servers], one) => [client + one.clientUs, servers + one.serverUs], [0, 0]);
  const large = parts.filter(({ work, clientUs, serverUs }) => {
    const [client, servers] = sum(work);
    return clientUs + serverUs >= (client + servers) / 50;
  });
  const row = (part?: string): readonly string[] => [
    part ?? "in all",
    ...works.map((work) => sum(work, part).map(briefly).join(" + ")),
  ];
  const names = [...new Set(large.map(({ part }) => part))];
  return { head: ["part", ...works], rows: [...names.map((name) => row(name)), row()] };
}

function briefly(us: number): string {
  return us.toFixed(us < 10 ? 1 : 0);
}

function rate({ callsPerS }: ClusterRow): string {
  return Math.round(callsPerS).toLocaleString("en-US");
}

export function time(us: number): string {
  return us < 1_000 ? `${number(us)} µs` : `${number(us / 1_000)} ms`;
}

export function memory({ bytesPerServer }: ClusterRow): string {
  return bytesPerServer === undefined ? "" : `${number(bytesPerServer / 2 ** 20)} MiB`;
}

/** Of all repetitions; `undefined` where it was not counted. */
function lostShare({ measurements }: ClusterRow): string | undefined {
  if (!measurements.every(({ lost }) => lost !== undefined)) return undefined;
  const lost = measurements.reduce((sum, one) => sum + (one.lost ?? 0), 0);
  const calls = measurements.reduce((sum, one) => sum + one.callsInAll, 0);
  return `${number((lost / Math.max(1, calls)) * 100)} %`;
}
