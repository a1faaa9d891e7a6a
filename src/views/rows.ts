/**
 * Formats cluster reports as table rows, so that the command line and the console show the same
 * tables.
 */
import type { Change } from "./changes.ts";
import { sum } from "./sum.ts";
import type {
  ConnectorView,
  CopyView,
  IndexedValue,
  Load,
  MatchView,
  Moment,
  NodesView,
  NodeView,
  Percentiles,
  ReleaseView,
  RingView,
  StorageView,
  TotalView,
  UsageRow,
  UsageView,
} from "./views.ts";
import { counted, durationText, meaningOf, printable, rounded, shortened } from "./wording.ts";

/** A table row, as cells by column name. "" is an empty cell. */
export type Row = Readonly<Record<string, string | number>>;

/** Formats a time in the reader's time zone. */
export type TimeText = (at: number) => string;

const hotPartitionCount = 5;
const cellCharsMax = 80;

export function briefNodeRows(nodes: readonly NodeView[]): readonly Row[] {
  const hasReleases = nodes.some(({ release }) => release !== undefined);
  return nodes.map((node) => ({
    ...nodeCells(node),
    version: node.version ?? "",
    ...(hasReleases && { release: node.release ?? "" }),
  }));
}

export function releaseRow(release: ReleaseView, timeText: TimeText): Row {
  const { number, at, by, bundle, rollbackTo } = release;
  return {
    release: number,
    time: timeText(at),
    by: printable(by),
    what: rollbackTo === undefined ? "deploy" : `rollback to ${rollbackTo}`,
    code: bundle === undefined ? "the start file" : printable(bundle.file),
    sha256: bundle?.sha256.slice(0, 8) ?? "",
  };
}

export function connectorRow({ name, lastError, ...view }: ConnectorView): Row {
  const { kind, state, lag, passed, rejected } = view;
  const error = printable(lastError);
  return {
    connector: name,
    kind,
    state,
    lag,
    passed,
    rejected,
    "last error": shortened(error, cellCharsMax),
  };
}

export function matchRow({ key, values }: MatchView): Row {
  const cells = Object.entries(values).map(([name, value]) => [
    name === "key" ? "key (indexed)" : name,
    valueCell(value),
  ]);
  return { key: printable(key), ...(Object.fromEntries(cells) as Row) };
}

/** The table rows of a search total: one for each group, then the grand total. */
export function totalRows({ groups, ...all }: TotalView, hasSum: boolean): readonly Row[] {
  const rowOf = (group: string | number, { count, sum }: typeof all): Row => ({
    group,
    count,
    ...(hasSum && { sum }),
  });
  return [...groups.map((each) => rowOf(valueCell(each.value), each)), rowOf("(all)", all)];
}

/** Turns a JSON value into one that fits a cell: arrays and objects become JSON text. */
export function flatValue(value: unknown = null): IndexedValue {
  return typeof value === "object" && value !== null
    ? JSON.stringify(value)
    : (value as IndexedValue);
}

/** The most characters of a value in a table. Every key and every indexed string fits. */
const cellLengthMax = 1_024;

export function valueCell(value: unknown): string | number {
  if (typeof value === "number") return value;
  const text = String(flatValue(value) ?? "");
  return printable(shortened(text, cellLengthMax));
}

export function usageRow(row: UsageRow): Row {
  return {
    function: row.function,
    principal: printable(row.principal),
    calls: row.calls,
    failures: row.failures,
    "cpu s": rounded(row.cpuMs / 1_000),
    "in KiB": Math.ceil(row.bytesIn / 1_024),
    "out KiB": Math.ceil(row.bytesOut / 1_024),
    "state KiB": Math.ceil(row.storedBytes / 1_024),
  };
}

export function usageNotes({ notReported }: UsageView): readonly string[] {
  if (notReported.length === 0) return [];
  return [`no usage from ${notReported.join(", ")}: nodes count it only with --usage-file`];
}

function nodeCells(node: NodeView): Row {
  return {
    node: node.node,
    state: node.state,
    leads: rounded(node.leads),
    holds: rounded(node.holds),
    keys: rounded(node.keys),
    clients: rounded(node.clients),
    "calls/s": rounded(node.callsPerS),
  };
}

export function nodeRow(node: NodeView): Row {
  return {
    ...nodeCells(node),
    "in flight": rounded(node.callsInFlight),
    "loop p99 ms": rounded(node.loopDelayMs),
    "memory %": rounded(node.memory && 100 * node.memory),
    incarnation: node.incarnation,
    up: node.upMs === undefined ? "" : durationText(node.upMs),
    version: node.version ?? "",
  };
}

/** Shows where each node keeps its keys. The columns of cold keys appear if any node has them. */
export function storageRows(nodes: readonly NodeView[]): readonly Row[] {
  const withCold = usesColdKeys(nodes);
  return nodes.flatMap(({ node, storage }) => {
    if (storage === undefined) return [];
    return {
      node,
      "awake keys": storage.awakeKeys,
      "packed keys": storage.packedKeys,
      "memory MiB": mebibytes(storage.memoryBytes),
      "disk MiB": mebibytes(storage.diskBytes),
      ...(withCold && coldCells(storage)),
    };
  });
}

export function usesColdKeys(nodes: readonly NodeView[]): boolean {
  return nodes.some(({ storage }) => storage?.cold !== undefined);
}

function coldCells({ cold }: StorageView): Row {
  return {
    "cold keys": rounded(cold?.keys),
    "cold MiB": mebibytes(cold?.bytes),
    reads: rounded(cold?.reads),
    "µs/read": cold === undefined || cold.reads === 0 ? "" : rounded(1_000 * cold.readMs),
  };
}

function mebibytes(bytes: number | undefined): number | "" {
  return rounded(bytes && bytes / 2 ** 20);
}

export function roundTripRows({ roundTrips }: NodesView): readonly Row[] {
  return roundTrips.map(({ from, ms }) => ({
    "ms from": from,
    ...Object.fromEntries(roundTrips.map((to, index) => [`to ${to.from}`, rounded(ms[index])])),
  }));
}

export function arcRows({ arcs, partitionCount }: RingView): readonly Row[] {
  return arcs.map(({ node, partitions }) => ({
    node,
    leads: partitions.length,
    "share %": rounded((100 * partitions.length) / partitionCount),
    "calls/s": rounded(sum(partitions, ({ callsPerS }) => callsPerS)),
    new: partitions.filter(({ hasMoved }) => hasMoved).length,
  }));
}

export function hotPartitionRows({ arcs }: RingView): readonly Row[] {
  return arcs
    .flatMap(({ node, partitions }) => partitions.map((each) => ({ node, ...each })))
    .filter(({ callsPerS }) => callsPerS > 0)
    .sort((a, b) => b.callsPerS - a.callsPerS)
    .slice(0, hotPartitionCount)
    .map(({ partition, node, callsPerS }) => ({
      partition: String(partition),
      node,
      "calls/s": rounded(callsPerS),
    }));
}

export function momentRow(moment: Moment, timeText: TimeText): Row {
  return { time: timeText(moment.at), node: moment.node, what: meaningOf(moment).text };
}

export function functionRow(load: Load & Percentiles): Row {
  return {
    function: load.name,
    ...loadCells(load),
    "p50 ms": rounded(load.p50Ms),
    "p99 ms": rounded(load.p99Ms),
    "p99.9 ms": rounded(load.p999Ms),
  };
}

export function keyRow(load: Load): Row {
  return { key: load.name, ...loadCells(load) };
}

function loadCells(load: Load): Row {
  return {
    "calls/s": rounded(load.callsPerS),
    "failures/s": rounded(load.failuresPerS),
    "cpu %": rounded(load.cpuMsPerS / 10),
    calls: load.calls,
    failures: load.failures,
    "state KiB": Math.ceil(load.stateBytes / 1_024),
  };
}

export function copyRow({ node, role, held }: CopyView, timeText: TimeText): Row {
  const count = held?.differences.length;
  return {
    node,
    role,
    differs:
      count === undefined ? "no answer" : count === 0 ? "no" : `in ${counted(count, "place")}`,
    "last commit": held === undefined || held.changedAt === 0 ? "" : timeText(held.changedAt),
    "state bytes": rounded(held?.stateBytes),
    "other bytes": rounded(held?.otherBytes),
  };
}

export function copyDifferenceRows(copies: readonly CopyView[]): readonly Row[] {
  return copies.flatMap(({ node, held }) =>
    (held?.differences ?? [])
      .map(changeRow)
      .map(({ field, before, after }) => ({ node, field, has: after, "instead of": before })),
  );
}

export function changeRow({ path, before, after }: Change) {
  const [old, now] = [textOf(before), textOf(after)];
  let same = 0;
  while (same < old.length && old[same] === now[same]) same += 1;
  // For a long text, start the excerpt shortly before the first difference.
  const from = same > cellCharsMax / 2 ? same - cellCharsMax / 4 : 0;
  return {
    field: printable(path.join(".")),
    before: excerpt(old, from),
    after: excerpt(now, from),
  };
}

function textOf(value: unknown): string {
  return value === undefined ? "" : JSON.stringify(value);
}

function excerpt(text: string, from: number): string {
  const to = from + cellCharsMax;
  return `${from > 0 ? "…" : ""}${printable(text.slice(from, to))}${to < text.length ? "…" : ""}`;
}
