/**
 * Three keys in three partitions, and for some programs a fourth in the partition of the first.
 * Replication is taken as given. A failover keeps the committed
 * prefix of a log, and a power cut the synced one. A deposed primary goes on as in a split, but can
 * confirm nothing. Every write appends its name to a list, so a read shows the order of all writes.
 */

import type { Switches } from "../exploration/model.ts";

export interface State {
  /** At a transaction's root, its name in this list is also the record of its call. */
  readonly writes: readonly string[];
  readonly intent: Attempt | null;
  readonly decisions: readonly Attempt[];
}

/** The number of a transaction, and that of one of its runs. The lower transaction is the older. */
export type Attempt = `${number}.${number}`;

export interface Primary {
  readonly log: State[];
  /** The locks in this primary's memory. */
  locks: { attempt: Attempt; isExclusive: boolean; holdsQueries: boolean }[];
  /** The attempts whose changes wait for the key, also only in memory. The first may have stored its intent. */
  line: Attempt[];
}

export interface Key {
  /** The primary of each term. All but the last are deposed. */
  readonly primaries: Primary[];
  committed: number;
  /** The log that the disks of a majority hold. */
  synced: State[];
  /** The term that wrote `synced`. After a power cut, the log of that term or a later one may win. */
  syncedTerm: number;
  /** The terms that a power cut has taken back, because they never reached the disks. */
  readonly lostTerms: number[];
}

export interface Program {
  /** The keys in the order of their calls. The first is the root, which its handler holds from the start. */
  readonly keys: readonly number[];
  readonly written: readonly number[];
  /** Whether it has no wrapper and changes only its root's partition, and so waits for no disk. */
  readonly followsAcks?: boolean;
  /** The key that decides, if the program's locks end with its handler. Otherwise they last, and the root decides. */
  readonly decider?: number;
}

export interface Run {
  attempt: Attempt;
  step: number;
  /** The term in which each key was locked. */
  terms: Record<number, number>;
  /** Whether its partition has lost power after an answer that waited for no disk. */
  mayBeLost?: boolean;
}

/** A call as its client sees it. */
export interface Call {
  readonly name: string;
  /** The calls that had been answered when this one began. */
  readonly after: readonly string[];
  isAnswered: boolean;
  reads: Record<number, readonly string[]>;
  /** The term in which a call that only reads has read each key. */
  terms?: Run["terms"];
}

/** What a search has found on one key, and the attempts that its caller may have followed. */
export interface Search {
  readonly key: number;
  readonly term: number;
  readonly follows: readonly Attempt[];
  readonly found: readonly string[];
}

export interface World {
  readonly programs: readonly Program[];
  readonly keys: Key[];
  readonly runs: Run[];
  calls: Call[];
  /** What each attempt had read when it decided. */
  readonly reads: Record<Attempt, Call["reads"]>;
  /** Answers of roots that an attempt will never commit. They may arrive at any time, and again. */
  readonly nevers: Attempt[];
  /** The participants that have confirmed a decision, as `attempt key`. */
  readonly applied: string[];
  /** The attempts that have released a lock for good, so that another call may have got it. */
  readonly released: Attempt[];
  readonly searches: Search[];
  problem: string | null;
}

export function begin(programs: readonly Program[]): World {
  const empty: State = { writes: [], intent: null, decisions: [] };
  const length = programs.some((program) => program.keys.includes(3)) ? 4 : 3;
  const keys = Array.from({ length }, () => ({
    primaries: [{ log: [empty], locks: [], line: [] }],
    committed: 1,
    synced: [empty],
    syncedTerm: 0,
    lostTerms: [],
  }));
  const runs = programs.map((_, at): Run => ({ attempt: `${at}.0`, step: 0, terms: {} }));
  const lists = { calls: [], nevers: [], applied: [], released: [], searches: [] };
  return { programs, keys, runs, reads: {}, ...lists, problem: null };
}

export const transactionOf = (attempt: Attempt): number => parseInt(attempt);
export const nextAttempt = (attempt: Attempt): Attempt =>
  `${transactionOf(attempt)}.${Number(attempt.split(".")[1]) + 1}`;
const partitionOf = (at: number): number => at % 3;
export const termOf = ({ primaries }: Key): number => primaries.length - 1;
export const tipOf = ({ log }: Primary): State => log.at(-1)!;
export const newest = ({ primaries }: Key): State => tipOf(primaries.at(-1)!);

export function append(primary: Primary, change: Partial<State>): void {
  primary.log.push({ ...tipOf(primary), ...change });
}

/** Has a majority confirm a term and its whole log. Returns false for a deposed primary. */
export function confirm(key: Key, term: number, onDisk: boolean): boolean {
  if (term !== termOf(key)) return false;
  const { log } = key.primaries[term]!;
  key.committed = log.length;
  if (onDisk) Object.assign(key, { synced: [...log], syncedTerm: term });
  return true;
}

/** The keys in the partition of a key, including itself. */
export function keysBeside({ keys }: World, at: number): Key[] {
  return keys.filter((_, other) => partitionOf(other) === partitionOf(at));
}

/** The called keys in the partition of a program's root. */
export function homeKeysOf({ keys: [root, ...called] }: Program): number[] {
  return called.filter((at) => partitionOf(at) === partitionOf(root!));
}

export const deciderOf = ({ keys, decider }: Program): number => decider ?? keys[0]!;

/** The keys in which a program stores an intent. */
export function intentKeysOf(program: Program): number[] {
  return program.written.filter((at) => partitionOf(at) !== partitionOf(deciderOf(program)));
}

/** Removes an attempt's place from a line, and with it the places and locks that have built on it. */
export function undo(primary: Primary, attempt: Attempt, broken: Switches): void {
  const at = primary.line.indexOf(attempt);
  if (at < 0) return;
  primary.line.splice(at, broken["undoSparesPlaces"] ? 1 : Infinity);
  if (!broken["undoSparesLocks"]) primary.locks = [];
}

/** Makes the logs of two keys act as one. What an event has appended to them takes one position. */
export function shareLog(key: Key, other: Key): void {
  for (const [term, primary] of key.primaries.entries())
    if (primary.log.length < other.primaries[term]!.log.length) append(primary, {});
  key.committed = Math.max(key.committed, other.committed);
  if ((other.syncedTerm - key.syncedTerm || other.synced.length - key.synced.length) <= 0) return;
  key.syncedTerm = other.syncedTerm;
  key.synced = key.primaries[key.syncedTerm]!.log.slice(0, other.synced.length);
}

export function takeOver(key: Key, log: readonly State[]): void {
  key.primaries.push({ log: [...log], locks: [], line: [] });
  key.committed = log.length;
}

export function callOf(world: World, name: string): Call {
  const after = world.calls.filter(({ isAnswered }) => isAnswered).map((call) => call.name);
  if (!world.calls.some((call) => call.name === name))
    world.calls.push({ name, after, isAnswered: false, reads: {} });
  return world.calls.find((call) => call.name === name)!;
}
