/** What a run of benches has found, as data: what is printed, written as JSON and drawn. */
import { availableParallelism } from "node:os";
import type { ClusterBench, RatioOf } from "./cluster-bench.ts";
import { isSameLoad, loadName, type Load } from "./load.ts";
import type { MachineDescription } from "./machine.ts";
import type { Cell } from "./measure.ts";
import type { MicroResult } from "./micro.ts";
import type { PartTime } from "./parts.ts";
import { median, medianRatio } from "./statistics.ts";
import type { SubjectName } from "./subjects.ts";
import { judge, type JudgedTarget } from "./verdicts.ts";

export interface Report {
  readonly machine: MachineDescription;
  readonly repetitions: number;
  /** Servers and clients of other systems that were measured, with their versions. */
  readonly peers: readonly string[];
  readonly clusters: readonly ClusterReport[];
  readonly micro: readonly MicroResult[];
  /** Of each work the most expensive first; empty when not measured. */
  readonly parts: readonly PartTime[];
}

export interface ClusterReport {
  readonly name: string;
  readonly title: string;
  readonly rows: readonly ClusterRow[];
  /** What failed, or why the ratios mean nothing; absent when all is well. */
  readonly invalid: string | undefined;
  /** In the order of the bench. */
  readonly targets: readonly JudgedTarget[];
}

/** A subject under a load: medians over all repetitions. */
export interface ClusterRow {
  readonly subject: SubjectName;
  readonly load: Load;
  readonly callsPerS: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly clientUsPerCall: number;
  readonly serverUsPerCall: number;
  readonly bytesPerServer?: Cell["bytesPerServer"];
  readonly ratios: readonly Ratio[];
  /** The measurements themselves. */
  readonly measurements: Cell["measurements"];
}

export interface Ratio {
  readonly reference: SubjectName;
  readonly throughput: number;
  /** Of the median latencies. */
  readonly p50: number;
}

/** @param cores processors of the machine */
export function clusterReport(
  bench: ClusterBench,
  cells: readonly Cell[],
  cores = availableParallelism(),
): ClusterReport {
  const find = (subject: SubjectName, load: Load): Cell | undefined =>
    cells.find((cell) => cell.subject === subject && isSameLoad(cell.load, load));
  const ratioOf: RatioOf = (subject, reference, load) => {
    const mine = find(subject, load);
    const theirs = find(reference, load);
    if (mine === undefined || theirs === undefined) return undefined;
    return medianRatio(valuesOf(mine, "callsPerS"), valuesOf(theirs, "callsPerS"));
  };
  const rows = cells.map((cell) => ({
    subject: cell.subject,
    load: cell.load,
    callsPerS: median(valuesOf(cell, "callsPerS")),
    p50Us: median(valuesOf(cell, "p50Us")),
    p99Us: median(valuesOf(cell, "p99Us")),
    clientUsPerCall: median(valuesOf(cell, "clientUsPerCall")),
    serverUsPerCall: median(valuesOf(cell, "serverUsPerCall")),
    bytesPerServer: cell.bytesPerServer,
    ratios: bench.references
      .filter((reference) => reference !== cell.subject)
      .map((reference) => find(reference, cell.load))
      .filter((reference) => reference !== undefined)
      .map((reference) => ratio(cell, reference))
      .filter(({ throughput, p50 }) => Number.isFinite(throughput) && Number.isFinite(p50)),
    measurements: cell.measurements,
  }));
  const invalid = unanswered(cells) ?? bench.check?.(ratioOf);
  const targets = (bench.targets ?? []).map((target) => judge(target, cells, cores));
  return { name: bench.name, title: bench.title, rows, invalid, targets };
}

/** Which subject answered nothing while it was measured: it, or its client, got no processor. */
function unanswered(cells: readonly Cell[]): string | undefined {
  const silent = cells.find(({ measurements }) => measurements.some((one) => one.callsPerS === 0));
  if (silent === undefined) return undefined;
  const what = `${silent.subject} answered no call in a measurement at ${loadName(silent.load)}`;
  return `${what}: something else used the processors, or it was too short (--ms)`;
}

function ratio(cell: Cell, reference: Cell): Ratio {
  return {
    reference: reference.subject,
    throughput: medianRatio(valuesOf(cell, "callsPerS"), valuesOf(reference, "callsPerS")),
    p50: medianRatio(valuesOf(cell, "p50Us"), valuesOf(reference, "p50Us")),
  };
}

type Measured = "callsPerS" | "p50Us" | "p99Us" | "clientUsPerCall" | "serverUsPerCall";

function valuesOf(cell: Cell, what: Measured): number[] {
  return cell.measurements.map((measurement) => measurement[what]);
}
