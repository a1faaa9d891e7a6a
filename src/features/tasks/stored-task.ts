/**
 * One task in the task records of its entity. The entries are a stored format: only add to them.
 *
 *     start, cancel, note:<name>    requests, which handlers add, even without a majority
 *     superseded, noted:<name>      requests too, from format 10 on
 *     claim, wake, end, output      the task's status, written only by primaries
 *     full                          whether it may use the reserve, written only by primaries
 *     obstacle                      why the task cannot go on, written only by primaries
 *     excused                       the records that replays may skip, written only by primaries
 *     step:<name>                   a step, sleep, wait or call, written only by primaries
 *
 * Requests have names of their own, so merging changes that were made without a majority never
 * overwrites a primary's entry.
 */
import type { TaskError, TaskErrorCause, TaskView } from "../../definition/task-view.ts";
import { noBytes } from "../../model/empty.ts";
import { DataError } from "../../model/data-error.ts";
import type { BootId, NodeId, ProcessId } from "../../model/ids.ts";
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import { limits } from "../../model/limits.ts";
import type { HybridTime } from "../../model/time.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { Entity } from "../../state/entity.ts";
import { scalarBytesOf } from "../../state/envelope/failed-task-records.ts";
import { TaskRecords, taskRecordsBytes } from "../../state/envelope/task-records.ts";

export const taskRecordsBytesMax = 8 * 1024 * 1024;
/** How many forgotten steps a task lists for its retry to wait for. */
export const forgottenMax = 256;

export interface Start {
  readonly id: string;
  readonly name: string;
  readonly input: Uint8Array;
  /** The handler to call when the task ends, or "" for none. */
  readonly onEnd: string;
  readonly principal: string;
  readonly at: number;
  /** How often the task was retried after it had failed. Since format 10. */
  readonly retryCount?: number;
  /** Whether the task's last retry was forced. */
  readonly isForced?: boolean;
  /** The steps that a retry without force must replay before it does anything new. */
  readonly mustReach?: readonly string[] | null;
  /**
   * How many outcomes the task had when it was retried. With more, the retry has made progress. It
   * is `null` once a forced retry was rewound (`endOrRewind`).
   */
  readonly outcomeCount?: number | null;
  /** The steps that earlier runs have shown to be forgotten (`Failure`). The task's end waits for them. */
  readonly forgotten?: readonly string[];
}

/** One run's exclusive right to record a task's progress. */
export interface Claim {
  /** The claim's id. It is random, because a counter would repeat after a restore. */
  readonly id: string;
  readonly node: NodeId;
  readonly boot: BootId;
  /**
   * The sequence number of the last progress report from the run that holds this claim, not
   * counting those whose records show that they were recorded (`acceptOnce`).
   */
  readonly reportCount: number;
  /** How many processes have lost a claim on the task since it last recorded progress. */
  readonly lostCount: number;
  /** Those processes. Claims that version 0.7.0 has stored lack this list. */
  readonly lostBy?: readonly ProcessId[];
}

/** The conditions on which a suspended task resumes. */
export interface Wake {
  /** The cluster time at which the task resumes, or `null` if only a notification resumes it. */
  readonly at: number | null;
  readonly awaited: readonly string[];
}

/** How a step came about, with times by the cluster's clock. Since format 10. */
export interface History {
  readonly kind?: "step" | "sleep" | "wait" | "call";
  readonly startedAt?: number;
  readonly endedAt?: number;
  /** The number of the step's latest attempt. Open steps have it in every format. */
  readonly attempt?: number;
  /** The error of the last failed attempt of a step that then succeeded. */
  readonly lastError?: TaskError;
  /** Whether it began outside any step or parallel branch, so that every replay reaches it. */
  readonly isAlone?: boolean;
}

/**
 * The records that a forced retry lets replays skip (`renamed-steps.ts`). That is all of them until
 * the retry first waits, and then those that it has not reached.
 */
export type Excused = "all" | readonly string[];

/** An error as a task's records hold it (`step-errors.ts`), with data that may be encoded. */
export type RecordedError = TaskError & { readonly encodedData?: Uint8Array };

/** Where a task has failed (`failure-trace.ts`). Since format 10. */
export interface Failure {
  /** The failed steps and calls that a retry runs again, in the order of their failures. */
  readonly steps: readonly string[];
  /** The first step, call or wait that began after the failure. */
  readonly undo?: string;
  /** The step of `mustReach` that a retry has skipped, if that is why it failed. */
  readonly skipped?: string;
  /** The last steps and calls of the run. One that a retry skips may be renamed, or an undo. */
  readonly mustReach?: readonly string[];
  /** The last failed steps that the task caught and went on from, before it threw its own error. */
  readonly caught?: readonly string[];
  /** The steps whose errors nothing has handled, which proves that they have lost no race. */
  readonly forgotten?: readonly string[];
  /** Set if the task did not fail by itself, but was cancelled because its key had expired. */
  readonly isOfExpiry?: true;
}

interface Ordered extends History {
  /**
   * The position of a step's outcome among those that the task's code has seen, from format 10 on.
   * It is `null` for a call that the primary has recorded and no run has given a position yet.
   */
  readonly order?: number | null;
}

export type Outcome = Ordered &
  (
    | {
        readonly state: "done";
        readonly result: Uint8Array;
        /** Which byte arrays of the result are `Buffer`s (`step-buffers.ts`). Since format 10. */
        readonly buffers?: readonly number[];
      }
    | {
        readonly state: "failed";
        readonly error: RecordedError;
        readonly cause?: Cause;
        /** What the handler of a call threw, which only operators may see. Since format 10. */
        readonly operatorMessage?: string;
        /** Set if a step's body succeeded, but its result could not be recorded. */
        readonly hadEffect?: true;
        /** Set if the handler of a call has itself refused, with `ctx.fail`. */
        readonly isRefusal?: true;
        /** The failed steps inside this one whose error it has passed on. A replay does not reach them. */
        readonly inner?: readonly string[];
        /** Where the task has failed. Only the outcome of a whole task has this. */
        readonly failure?: Failure;
      }
  );

export interface OpenStep extends History {
  readonly state: "running" | "retrying" | "sleeping" | "waiting";
  readonly error?: TaskError;
  readonly until?: number;
  /** Marks a `sleepUntil`, which a retry does not postpone. Since format 10. */
  readonly isDate?: true;
}

/** What a failed step threw, with fields such as `code` (`step-errors.ts`). Since format 10. */
export type Cause = TaskErrorCause;

export type StepRecord = Outcome | OpenStep;

/** A failure that keeps a task from going on (`obstacles.ts`). Since format 10. */
interface Obstacle {
  readonly error: TaskError;
  /** The number of failures in a row. */
  readonly count: number;
  /** The name of the `task.call` that fails, if it is one. */
  readonly call?: string;
  /** Whether it is `onEnd` that cannot run. */
  readonly isOfEnd: boolean;
  /** Set if the code has skipped a record, and would have begun a new step. */
  readonly hasSkipped?: true;
}

/** What a `task.call` keeps of its failures when a retry removes their records. */
export interface RetriedCall {
  /** How often its handler has refused. Each refusal gives that handler a new `ctx.callId`. */
  readonly refusalCount: number;
  /** Whether it runs although an earlier version has done a part of it. */
  readonly isForced: boolean;
}

interface Entries {
  start: Start;
  cancel: true;
  /** Set if the id of a failed task was started again before its `onEnd` ran. */
  superseded: true;
  claim: Claim;
  wake: Wake;
  end: Outcome;
  obstacle: Obstacle;
  excused: Excused;
  /**
   * The timestamp of the task's first event. Events from then on are retained while the task
   * exists.
   */
  output: HybridTime;
  /** Set once a step has failed for lack of room, which opens the reserve. Since format 10. */
  full: true;
  [note: `note:${string}`]: Uint8Array;
  /** The cluster time at which a notification was sent. Since format 10. */
  [noted: `noted:${string}`]: number;
  [retried: `retried:${string}`]: RetriedCall;
  [step: `step:${string}`]: StepRecord;
}

export class StoredTask {
  readonly token: string;
  readonly start: Start;
  /** The records of all tasks of the entity. */
  readonly taskRecords: TaskRecords;

  private constructor(taskRecords: TaskRecords, token: string, start: Start) {
    this.taskRecords = taskRecords;
    this.token = token;
    this.start = start;
  }

  /**
   * Finds a task by its token, ignoring records that lack a `start` entry. Such leftovers arise
   * when changes made during a network split are merged after the task has ended.
   */
  static find(taskRecords: TaskRecords, token: string): StoredTask | undefined {
    const start = taskRecords.get(token, "start") as Start | undefined;
    return start && new StoredTask(taskRecords, token, start);
  }

  static all(taskRecords: TaskRecords): StoredTask[] {
    const found = taskRecords.tokens().map((token) => StoredTask.find(taskRecords, token));
    return found.filter((task) => task !== undefined);
  }

  static add(taskRecords: TaskRecords, token: string, start: Start): void {
    new StoredTask(taskRecords, token, start).set("start", start);
  }

  get<N extends keyof Entries>(entry: N): Entries[N] | undefined {
    return this.taskRecords.get(this.token, entry) as Entries[N] | undefined;
  }

  set<N extends keyof Entries>(entry: N, value: Entries[N] | undefined): void {
    this.taskRecords.set(this.token, entry, value as Value | undefined);
  }

  /** Returns all the task's step records or notifications, by name. */
  list<K extends "step" | "note">(kind: K): Map<string, Entries[`${K}:${string}`]> {
    const found = new Map<string, Entries[`${K}:${string}`]>();
    for (const entry of this.taskRecords.entries(this.token)) {
      if (!entry.startsWith(`${kind}:`)) continue;
      found.set(entry.slice(kind.length + 1), this.get(entry as `${K}:${string}`)!);
    }
    return found;
  }

  /** Whether the task has finished or was cancelled, so that only its `onEnd` remains to run. */
  get isEnding(): boolean {
    return this.get("end") !== undefined || this.get("cancel") !== undefined;
  }

  /** The recorded obstacle, unless the task has got past it. */
  get obstacle(): Obstacle | undefined {
    const obstacle = this.get("obstacle");
    if (obstacle === undefined) return undefined;
    if (obstacle.isOfEnd !== this.isEnding) return undefined;
    const isPast = obstacle.call !== undefined && isOutcome(this.get(`step:${obstacle.call}`));
    return isPast ? undefined : obstacle;
  }

  /** Whether the task has its first claim, and nothing has been recorded under it. */
  get hasUnusedClaim(): boolean {
    const claim = this.get("claim");
    if (claim?.reportCount !== 0 || claim.lostCount > 0 || this.isEnding) return false;
    const entries = this.taskRecords.entries(this.token);
    return !entries.some((entry) => entry === "obstacle" || entry.startsWith("step:"));
  }

  isClaimedBy(claim: string): boolean {
    return this.get("claim")?.id === claim && !this.isEnding;
  }

  /** Returns those of the named notifications that were sent. An unknown time is 0. */
  notes(names: readonly string[]): [name: string, data: Uint8Array, at: number][] {
    const sent = names.filter((name) => this.hasNote([name]));
    return sent.map((name) => [name, this.get(`note:${name}`)!, this.get(`noted:${name}`) ?? 0]);
  }

  hasNote(names: readonly string[]): boolean {
    return names.some((name) => this.get(`note:${name}`) !== undefined);
  }

  /** The cluster time at which the task should next run, if it is not running. 0 means now. */
  get dueAt(): number {
    const wake = this.get("wake");
    return wake === undefined || this.hasNote(wake.awaited) ? 0 : (wake.at ?? Infinity);
  }

  end(outcome: Outcome): void {
    this.set("end", outcome);
    this.set("claim", undefined);
  }

  remove(): void {
    this.taskRecords.remove(this.token);
  }
}

/** Whether a call has failed because an earlier version had left it half done. */
export function isHalfDone(record: StepRecord): boolean {
  if (record.state !== "failed" || record.kind !== "call") return false;
  // The message of a refusal may quote anything.
  return record.isRefusal !== true && isOfEarlierRun(record.error);
}

export function isOutcome(record: StepRecord | undefined): record is Outcome {
  return record?.state === "done" || record?.state === "failed";
}

/**
 * Returns an entity's task records, which are empty if it is missing or has expired.
 * @param now the cluster's time
 */
export function taskRecordsOf(entity: Entity | undefined, now: number): TaskRecords {
  const isThere = entity !== undefined && !entity.hasExpired(now);
  return isThere ? TaskRecords.of(entity.contents) : new TaskRecords(() => undefined);
}

/** The tasks of an entity as operators see them, the oldest first. @param now the cluster's time */
export function tasksOf(entity: Entity, now: number): TaskView[] {
  return viewsOf(taskRecordsOf(entity, now));
}

export function viewsOf(taskRecords: TaskRecords): TaskView[] {
  const views = StoredTask.all(taskRecords).map(viewOf);
  return views.sort((a, b) => a.startedAt - b.startedAt || (a.id < b.id ? -1 : 1));
}

const openStates: readonly string[] = ["running", "retrying", "waiting", "sleeping"];

export function viewOf(task: StoredTask): TaskView {
  const { obstacle } = task;
  if (obstacle === undefined) return progressOf(task);
  const { id, name, at: startedAt } = task.start;
  const view = { id, name, startedAt, lastError: { ...obstacle.error } };
  if (obstacle.call !== undefined) return { ...view, status: "retrying", step: obstacle.call };
  return { ...view, status: task.isEnding ? "ending" : "pending" };
}

function progressOf(task: StoredTask): TaskView {
  const { id, name, at: startedAt } = task.start;
  if (task.isEnding) return { id, name, startedAt, status: "ending" };
  const [first] = [...task.list("step")]
    .filter((entry): entry is [string, OpenStep] => !isOutcome(entry[1]))
    .filter(([step, record]) => isCurrent(task, step, record))
    .sort(([, a], [, b]) => openStates.indexOf(a.state) - openStates.indexOf(b.state));
  if (first === undefined) {
    return { id, name, startedAt, status: task.get("claim") === undefined ? "pending" : "running" };
  }
  const [step, { state: status, attempt, error, until }] = first;
  return {
    id,
    name,
    startedAt,
    status,
    step,
    ...(attempt === undefined ? {} : { attempt }),
    ...(error === undefined ? {} : { lastError: { code: error.code, message: error.message } }),
    ...(until === undefined ? {} : { wakeAt: until }),
  };
}

/** Whether a task is still at an open step. One that new code has dropped stays open for good. */
function isCurrent(task: StoredTask, step: string, { state, until = 0 }: OpenStep): boolean {
  const wake = task.get("wake");
  if (state === "waiting") return !task.hasNote([step]) && (wake?.awaited.includes(step) ?? true);
  return wake === undefined || until >= (wake.at ?? Infinity);
}

/** Whether an entity's task records have room for this many more bytes. */
export function hasRoom({ contents }: Entity, bytes: number): boolean {
  const left = taskRecordsBytesMax - bytes;
  return scalarBytesOf(contents) <= left || taskRecordsBytes(contents) <= left;
}

export const taskRecordsAreFull = `the tasks of one key may record ${taskRecordsBytesMax} bytes`;

/**
 * Validates and encodes a task's input or result for storage.
 * @throws LatticeError `invalid_argument`, `too_large`
 */
export function encoded(given: unknown, what: string): Uint8Array {
  const value = checkOptionalValue(given, what);
  // A copy: the encoded bytes are a view into a larger buffer.
  const bytes = value === undefined ? noBytes : encodeValue(value).slice();
  if (bytes.length <= limits.clientPayloadBytesMax) return bytes;
  const most = String(limits.clientPayloadBytesMax);
  throw new DataError("too_large", what, `it is above ${most} bytes; store it elsewhere`);
}

export function decoded(bytes: Uint8Array): Value | undefined {
  return bytes.length === 0 ? undefined : decodeValue(bytes);
}

/**
 * Matches valid names. It excludes control characters, which would break logs, and lone surrogates,
 * which could give two different names the same UTF-8 encoding.
 */
const printable = /^[^\p{Cc}\p{Cs}]+$/u;

/** Validates the id of a task or the name of a step. @throws DataError `invalid_argument` */
export function checkName(name: unknown, what: string): asserts name is string {
  const most = limits.nameLengthMax;
  if (typeof name === "string" && name.length <= most && printable.test(name)) return;
  throw new DataError("invalid_argument", what, `it needs 1 … ${most} printable characters`);
}
