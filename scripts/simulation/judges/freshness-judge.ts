/**
 * Judges how fresh searches and queries are, wherever they were answered. Each write and each read
 * that has ended sets a floor under the level of a gauge, and no read that begins later may show less.
 */
import type { History } from "../history.ts";
import { exists } from "../workload/gauge-functions.ts";
import type { InvariantName, Violations } from "./invariants.ts";

interface Span {
  /** What was done, and by which node. */
  readonly name: string;
  /** The places of its beginning and its end among those of all writes and reads. */
  readonly from: number;
  readonly to: number;
  readonly beganAt: number;
  readonly endedAt: number;
}

/** A write that was answered, and not as degraded. */
export interface GaugeWrite extends Span {
  readonly key: string;
  readonly level: number;
  /** Only of a write with `acks: 1`. */
  readonly stamp?: string | undefined;
}

export interface GaugeRead extends Span {
  /** A page searches for keys, and then queries them. */
  readonly way: "search" | "page" | "query";
  /** If set, the read has asked only for the levels with this remainder of a division by two. */
  readonly parity?: number | undefined;
  readonly sights: readonly Sight[];
}

/** What a read says of one gauge. */
export interface Sight {
  readonly key: string;
  /** 0 if the gauge was not found, or is empty. */
  readonly level: number;
  /** The highest level that the writes can have reached when the read ended. */
  readonly ceiling: number;
  /** Whether a primary that had been replaced still served the key when the read began. */
  readonly mayBeStale: boolean;
}

export interface GaugeRecords {
  readonly writes: readonly GaugeWrite[];
  readonly reads: readonly GaugeRead[];
  /** The stamps in the final state. */
  readonly stamps: ReadonlySet<string>;
}

/** Here, `wasDegraded` says whether the gauges may have been served degraded. */
type Faults = Pick<History, "lossy" | "hasDisks" | "wasDegraded">;

interface Floor {
  readonly invariant: InvariantName;
  readonly by: Span;
  readonly key: string;
  readonly level: number;
  /** Whether a majority has the level. If not, queries must show it, but searches need not. */
  readonly isCommitted: boolean;
  readonly isDurable: boolean;
}

export function judgeFreshness(
  records: GaugeRecords,
  faults: Faults,
  violations: Violations,
): void {
  const floors = floorsOfWrites(records, faults);
  // A query does not tell `queryMany` whether it was served degraded.
  const reads = records.reads.filter(({ way }) => way === "search" || !faults.wasDegraded);
  for (const read of reads.toSorted((a, b) => a.to - b.to)) {
    const binding = floors.filter((floor) => binds(floor, read, faults));
    for (const sight of read.sights) {
      const own = sight.mayBeStale ? [] : binding.filter(({ key }) => key === sight.key);
      const level = judgeSight(read, sight, own, violations);
      if (level === 0) continue;
      const kept = { isCommitted: true, isDurable: false };
      floors.push({ invariant: "P15", by: read, key: sight.key, level, ...kept });
    }
  }
}

function floorsOfWrites({ writes, stamps }: GaugeRecords, faults: Faults): Floor[] {
  return writes.flatMap((by): Floor[] => {
    const { key, level, stamp } = by;
    const isCommitted = stamp === undefined;
    // A fork may bring back a write that was lost for a while.
    if (!isCommitted && (!stamps.has(stamp) || faults.wasDegraded)) return [];
    const isDurable = isCommitted && faults.hasDisks;
    return [{ invariant: "P14", by, key, level, isCommitted, isDurable }];
  });
}

function binds({ by, isDurable }: Floor, read: GaugeRead, { lossy }: Faults): boolean {
  if (by.to > read.from) return false;
  return isDurable || lossy.every(({ from, until }) => until < by.beganAt || from > read.endedAt);
}

/** Returns the lowest level that a majority must have had for the gauge to be shown like this. */
function judgeSight(
  read: GaugeRead,
  { key, level, ceiling }: Sight,
  floors: readonly Floor[],
  violations: Violations,
): number {
  const isFound = level > 0;
  const isQueried = read.way === "query" || (read.way === "page" && isFound);
  let least = level;
  for (const invariant of ["P14", "P15"] as const) {
    const [floor] = floors
      .filter((one) => one.invariant === invariant && (one.isCommitted || isQueried))
      .sort((a, b) => b.level - a.level);
    if (floor === undefined) continue;
    const hidden = nextHidden(key, floor.level, read.parity);
    violations.check(invariant, isFound ? level >= floor.level : hidden <= ceiling, () => {
      const shown = isFound ? `showed level ${level} of` : "did not find";
      return `${told(read)} ${shown} gauge/${key}, after ${told(floor.by)} had level ${floor.level}`;
    });
    if (!isFound && read.way === "search" && hidden <= ceiling) least = Math.max(least, hidden);
  }
  return least;
}

/** The lowest level from `level` on at which a read does not find the gauge. */
function nextHidden(key: string, level: number, parity: number | undefined): number {
  const isHidden = (one: number): boolean =>
    !exists(key, one) || (parity !== undefined && one % 2 !== parity);
  return [level, level + 1, level + 2].find(isHidden) ?? Infinity;
}

function told({ name, beganAt, endedAt }: Span): string {
  return `${name} (${beganAt.toFixed(1)} to ${endedAt.toFixed(1)} ms)`;
}
