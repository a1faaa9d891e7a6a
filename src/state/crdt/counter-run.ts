/**
 * A counter: the sum of *runs*, usually one per writer. A run sums what one writer added, in that
 * writer's order, so its total is the same everywhere, even for fractions.
 *
 * Deleting a map's key must remove what was seen but keep concurrent additions, even inside one run
 * (the "embedded counter" problem of Baquero, Almeida, Lerche, PaPoC 2016). So a remover that is
 * not the run's writer sets a *floor*: the total that it saw. The floor stays as a tombstone until
 * the writer starts a new run, which it does as soon as it sees the floor. If the remover is the
 * run's writer, the run ends and is dropped, because nothing can be added to it any more.
 *
 * Runs form a list ordered by (writer, first): one small object for most counters. They are
 * immutable, with one exception that covers almost every addition: a copy that owns the only run
 * adds to it in place, so that counting creates no garbage.
 */
import type { WriterId } from "../../model/ids.ts";
import type { CausalVector } from "./causal-vector.ts";
import { highHalf, joinHalves, lowHalf } from "../encoding/halves.ts";
import { noToken, type CopyOnWriteToken } from "./copy-on-write.ts";
import { floorKey, isSeen, seenUpTo, type Removal } from "./seen.ts";

export class CounterRun implements RunFields {
  readonly type = "counter";
  readonly #writerHigh: number;
  readonly #writerLow: number;
  readonly first: number;
  last: number;
  total: number;
  readonly floor: number;
  readonly floorTotal: number;
  readonly next: CounterRun | undefined;
  /**
   * The copy-on-write token of the entity copy that may update this part of the counter in place;
   * `noToken` if no copy may.
   */
  token: CopyOnWriteToken = noToken;

  constructor(run: RunFields, next: CounterRun | undefined) {
    this.#writerHigh = highHalf(run.writer);
    this.#writerLow = lowHalf(run.writer);
    this.first = run.first;
    this.last = run.last;
    this.total = run.total;
    this.floor = run.floor;
    this.floorTotal = run.floorTotal;
    this.next = next;
  }

  get writer(): WriterId {
    return joinHalves(this.#writerHigh, this.#writerLow);
  }
}

/** The data of a counter run, which sums one writer's consecutive additions to a counter. */
export interface RunFields {
  readonly writer: WriterId;
  /**
   * The sequence number of the commit that started this run of additions. Together with the writer,
   * it identifies the run.
   */
  readonly first: number;
  /** The sequence number of the last commit that added to this counter run. */
  readonly last: number;
  readonly total: number;
  /**
   * The sequence number up to which another writer has deleted this run's additions; 0 for none.
   */
  readonly floor: number;
  /** The part of the run's total that another writer has deleted. */
  readonly floorTotal: number;
}

/** The estimated encoded size of one counter run. */
const runBytes = 24;

/**
 * Adds `change.by` in place to a counter that the caller owns. Counters share no runs, so the owner
 * of the first owns all. If no run was begun by `writer` at sequence `change.first`, this changes
 * nothing and returns false.
 */
export function addToOwnCounter(
  counter: CounterRun,
  writer: WriterId,
  sequence: number,
  change: { readonly first: number; readonly by: number },
): boolean {
  let run: CounterRun | undefined = counter;
  while (run !== undefined && !isRun(run, writer, change.first)) run = run.next;
  if (run === undefined) return false;
  run.total = finite(run.total + change.by);
  run.last = sequence;
  return true;
}

/**
 * Returns a copy of the counter with `change.by` added to the run that `writer` began at sequence
 * `change.first`. The run is created if it is missing.
 */
export function addToCounter(
  counter: CounterRun | undefined,
  writer: WriterId,
  sequence: number,
  change: { readonly first: number; readonly by: number },
): CounterRun {
  const { first, by } = change;
  if (counter === undefined) {
    const total = finite(by);
    return new CounterRun(
      { writer, first, last: sequence, total, floor: 0, floorTotal: 0 },
      undefined,
    );
  }
  if (counter.next === undefined && isRun(counter, writer, first)) {
    const { floor, floorTotal } = counter;
    const total = finite(counter.total + by);
    const run = { writer, first, last: sequence, total, floor, floorTotal };
    return new CounterRun(run, undefined);
  }
  const runs = runsOf(counter);
  const index = runs.findIndex((run) => isRun(run, writer, first));
  const old = index < 0 ? noRun : runs[index]!;
  const { floor, floorTotal } = old;
  const total = finite(old.total + by);
  const run = { writer, first, last: sequence, total, floor, floorTotal };
  runs.splice(index < 0 ? runs.length : index, 1, run);
  return linked(runs)!;
}

const noRun = { total: 0, floor: 0, floorTotal: 0 } as const;

/** The counter's value: all writers' additions minus those removed, clamped to a finite number. */
export function counterValue(counter: CounterRun | undefined): number {
  if (counter === undefined) return 0;
  let sum = 0;
  for (let run: CounterRun | undefined = counter; run !== undefined; run = run.next) {
    sum = finite(sum + (run.total - run.floorTotal));
  }
  return sum;
}

/**
 * Whether the counter has any addition that has not been removed. A counter with only tombstones
 * counts as absent.
 */
export function isCounterPresent(counter: CounterRun): boolean {
  for (let run: CounterRun | undefined = counter; run !== undefined; run = run.next) {
    if (run.last > run.floor) return true;
  }
  return false;
}

/**
 * Returns the starting sequence number of the run of additions that `writer` can continue in this
 * counter, or 0 if it must start a new run.
 */
export function openRun(counter: CounterRun | undefined, writer: WriterId): number {
  let first = 0;
  for (let run = counter; run !== undefined; run = run.next) {
    if (run.writer === writer) first = run.floor === 0 ? run.first : 0;
  }
  return first;
}

export function counterBytes(counter: CounterRun | undefined): number {
  let bytes = 0;
  for (let run = counter; run !== undefined; run = run.next) bytes += runBytes;
  return bytes;
}

/**
 * Returns the counter without the additions that the removing commit had seen, or `undefined` if
 * not even tombstones are left.
 */
export function removeFromCounter(
  counter: CounterRun,
  removal: Removal,
  path: readonly string[],
): CounterRun | undefined {
  const kept: RunFields[] = [];
  for (const run of runsOf(counter)) {
    if (run.writer === removal.writer) {
      if (!isSeen(removal, run.writer, run.first)) kept.push(run);
      continue;
    }
    const upTo = seenUpTo(removal.seen, run.writer);
    const total = removal.floors?.get(floorKey(path, run.writer, run.first));
    const isLower = upTo >= run.first && upTo > run.floor && total !== undefined;
    kept.push(isLower ? floored(run, upTo, total) : run);
  }
  return linked(kept);
}

/**
 * Describes a compaction of counters: the writers of ended terms whose totals are combined, and the
 * commit that combines them.
 */
export interface Folding {
  readonly writers: ReadonlySet<WriterId>;
  /**
   * The writer of the commit that compacts the counters. It takes over the totals of the writers
   * that are removed.
   */
  readonly writer: WriterId;
  readonly sequence: number;
}

/**
 * Compacts a counter by moving the totals of retired writers (ended terms of primaries) to
 * `folding.writer`.
 * @returns the same counter if it holds nothing from those writers, `undefined` if nothing is left
 */
export function foldRuns(counter: CounterRun, folding: Folding): CounterRun | undefined {
  const { writers, writer, sequence } = folding;
  const kept: RunFields[] = [];
  let isSame = true;
  /**
   * The total to carry over from the removed writers, or `undefined` if all their additions were
   * deleted. 0 cannot stand for that, because even adding 0 makes a counter's key appear in its
   * map.
   */
  let by: number | undefined;
  for (const run of runsOf(counter)) {
    if (!writers.has(run.writer)) {
      kept.push(run);
      continue;
    }
    isSame = false;
    if (run.last > run.floor) by = finite((by ?? 0) + (run.total - run.floorTotal));
  }
  if (isSame) return counter;
  const rest = linked(kept);
  if (by === undefined) return rest;
  const open = openRun(rest, writer);
  return addToCounter(rest, writer, sequence, { first: open === 0 ? sequence : open, by });
}

/** One replica's copy of a counter, with that replica's version vector. */
export interface CounterCopy {
  readonly counter: CounterRun | undefined;
  readonly vector: CausalVector;
}

/**
 * Merges two copies of a counter. If one copy has seen a run of additions but no longer holds it,
 * the run was removed, and the result omits it.
 */
export function mergeCounters(a: CounterCopy, b: CounterCopy): CounterRun | undefined {
  const merged: RunFields[] = [];
  const others = runsOf(b.counter);
  for (const run of runsOf(a.counter)) {
    const other = others.find((candidate) => isRun(candidate, run.writer, run.first));
    if (other === undefined) {
      if (!b.vector.covers(run.writer, run.first)) merged.push(run);
      continue;
    }
    const newer = run.last >= other.last ? run : other;
    const floor = run.floor >= other.floor ? run : other;
    merged.push(floored(newer, floor.floor, floor.floorTotal));
  }
  const mine = runsOf(a.counter);
  for (const run of others) {
    if (mine.some((candidate) => isRun(candidate, run.writer, run.first))) continue;
    if (!a.vector.covers(run.writer, run.first)) merged.push(run);
  }
  return linked(merged);
}

/** A counter's runs as an array, ordered by writer and first sequence. */
export function runsOf(counter: CounterRun | undefined): RunFields[] {
  const runs: RunFields[] = [];
  for (let run = counter; run !== undefined; run = run.next) runs.push(run);
  return runs;
}

/**
 * Builds a counter as a sorted linked list of runs (each sums one writer's consecutive additions).
 * A fully deleted run is omitted if its writer has started a later run.
 */
export function linked(runs: RunFields[]): CounterRun | undefined {
  runs.sort((a, b) => a.writer - b.writer || a.first - b.first);
  let next: CounterRun | undefined;
  for (let index = runs.length - 1; index >= 0; index -= 1) {
    const run = runs[index]!;
    if (run.last <= run.floor && next?.writer === run.writer) continue;
    next = new CounterRun(run, next);
  }
  return next;
}

function floored(run: RunFields, floor: number, floorTotal: number): RunFields {
  const { writer, first, last, total } = run;
  return { writer, first, last, total, floor, floorTotal };
}

function isRun(run: RunFields, writer: WriterId, first: number): boolean {
  return run.first === first && run.writer === writer;
}

/** Clamps a sum that has overflowed to the finite range. */
function finite(value: number): number {
  if (value > Number.MAX_VALUE) return Number.MAX_VALUE;
  return value < -Number.MAX_VALUE ? -Number.MAX_VALUE : value;
}
