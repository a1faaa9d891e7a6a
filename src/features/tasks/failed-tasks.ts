/**
 * The failed tasks that one entity keeps. The records are a stored format: only add to them.
 *
 *     task   <token>   a `FailedTask`
 *     id     <id>      the `Latest` failed task with that id
 *     total  <name>    the numbers of `Total`
 *
 * The totals let a task be added or removed without visiting the others. A merge can make them
 * inexact, so `trim` counts again.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { FailedTaskView } from "../../definition/task-view.ts";
import { earlierRunWarning, isOfEarlierRun } from "../../model/earlier-runs.ts";
import { limits } from "../../model/limits.ts";
import type { Value } from "../../model/value.ts";
import { failedTasksField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import { failedTaskRecords } from "../../state/envelope/failed-task-records.ts";
import { recordBytes, TaskRecords } from "../../state/envelope/task-records.ts";
import { StoredTask } from "./stored-task.ts";

const failedTaskKeptMs = 7 * 86_400_000;

export type FailedTask = FailedTaskView & {
  readonly token: string;
  /** The error's message with what a handler threw, which only operators may see. */
  readonly operatorMessage?: string;
  /** Set if the task's `onEnd` was told of the failure, and has committed. */
  readonly isHandled?: true;
  /** The task's records, packed by `packRecords`. */
  readonly records: Uint8Array;
};

type Latest = {
  readonly token: string;
  /** Whether another task has run under the same id since this one failed. */
  readonly isSuperseded: boolean;
};

type Total = "count" | "bytes" | "droppedCount" | "droppedAt" | "trimAt";

/** A full key is trimmed to this share of its limits, so that it is not sorted at every failure. */
const trimmedShare = 0.95;
/** Old tasks are removed this much later than they could be, so that many go in one commit. */
const trimDelayMs = 3_600_000;

export class FailedTasks {
  readonly #records: TaskRecords;

  constructor(records: TaskRecords) {
    this.#records = records;
  }

  get count(): number {
    return this.#total("count");
  }

  /** How many tasks were dropped for lack of room. The count is reset a week after the last. */
  get droppedCount(): number {
    return this.#total("droppedCount");
  }

  /** The cluster time at which `trim` should next run. */
  get trimAt(): number {
    return this.#total("trimAt");
  }

  /** Returns the tasks in no particular order. */
  all(): FailedTask[] {
    return this.#records.entries("task").map((token) => this.find(token)!);
  }

  find(token: string): FailedTask | undefined {
    return this.#records.get("task", token) as FailedTask | undefined;
  }

  /** Returns the task with this id that failed last. */
  withId(id: string): FailedTask | undefined {
    const latest = this.#latest(id);
    return latest && this.find(latest.token);
  }

  viewOf(task: FailedTask): FailedTaskView {
    const { id, name, startedAt, failedAt, step, endedAs, retryCount } = task;
    const latest = this.#latest(id);
    const warnings = task.warning === undefined ? [] : [task.warning];
    if (isOfEarlierRun(task.error)) warnings.push(earlierRunWarning);
    if (latest?.token !== task.token || latest.isSuperseded)
      warnings.push("its id was started again, so another task may have done its work");
    return {
      id,
      name,
      startedAt,
      failedAt,
      retryCount,
      error: { ...task.error },
      ...(step !== undefined && { step }),
      ...(endedAs !== undefined && { endedAs }),
      ...(warnings.length > 0 && { warning: warnings.join("; ") }),
    };
  }

  add(task: FailedTask, isSuperseded: boolean, now: number): void {
    const { id, token } = task;
    this.#write("task", token, task);
    if (!isSuperseded || this.withId(id) === undefined)
      this.#write("id", id, { token, isSuperseded });
    if (this.trimAt === 0) this.#trimAfter(task.failedAt);
    if (this.#exceeds(1)) this.trim(now);
  }

  /** Notes that another task runs under `id`. */
  supersede(id: string): void {
    const latest = this.#latest(id);
    if (latest?.isSuperseded === false)
      this.#records.set("id", id, { ...latest, isSuperseded: true });
  }

  remove({ id, token }: FailedTask): void {
    this.#write("task", token, undefined);
    if (this.#latest(id)?.token === token) this.#write("id", id, undefined);
    if (this.count + this.droppedCount === 0) this.#records.remove("total");
  }

  /** Removes the tasks that are older than a week, and the oldest others if the key is full. */
  trim(now: number): void {
    const keptSince = now - failedTaskKeptMs;
    const tasks = this.all().sort((a, b) => b.failedAt - a.failedAt);
    this.#recount(tasks);
    if (this.#total("droppedAt") <= keptSince) this.#setTotal("droppedCount", 0);
    while (tasks.length > 0 && tasks.at(-1)!.failedAt <= keptSince) this.remove(tasks.pop()!);
    const share = this.#exceeds(1) ? trimmedShare : 1;
    while (this.#exceeds(share)) {
      this.#setTotal("droppedCount", this.droppedCount + 1);
      this.#setTotal("droppedAt", Math.floor(now));
      this.remove(tasks.pop()!);
    }
    if (this.count + this.droppedCount === 0) this.#records.remove("total");
    else this.#trimAfter(tasks.at(-1)?.failedAt ?? this.#total("droppedAt"));
  }

  #recount(tasks: readonly FailedTask[]): void {
    let bytes = 0;
    for (const task of tasks) bytes += recordBytes(task.token, task);
    for (const id of this.#records.entries("id")) {
      if (this.withId(id) === undefined) this.#records.set("id", id, undefined);
      else bytes += recordBytes(id, this.#latest(id));
    }
    this.#setTotal("count", tasks.length);
    this.#setTotal("bytes", bytes);
  }

  #exceeds(share: number): boolean {
    if (this.count > limits.failedTasksMax * share) return true;
    return this.#total("bytes") > limits.failedTasksBytesMax * share;
  }

  #write(section: "task" | "id", key: string, value: FailedTask | Latest | undefined): void {
    const before = this.#records.get(section, key);
    this.#records.set(section, key, value);
    const growth = recordBytes(key, value) - recordBytes(key, before);
    this.#setTotal("bytes", this.#total("bytes") + growth);
    if (section === "task")
      this.#setTotal("count", this.count + (value ? 1 : 0) - (before === undefined ? 0 : 1));
  }

  #trimAfter(oldestAt: number): void {
    this.#setTotal("trimAt", oldestAt + failedTaskKeptMs + trimDelayMs);
  }

  #latest(id: string): Latest | undefined {
    return this.#records.get("id", id) as Latest | undefined;
  }

  #total(name: Total): number {
    return (this.#records.get("total", name) as number | undefined) ?? 0;
  }

  #setTotal(name: Total, value: number): void {
    this.#records.set("total", name, value);
  }
}

/**
 * Returns an entity's failed tasks for reading. A missing or expired entity has none.
 * @param now the cluster's time
 */
export function failedTasksOf(entity: Entity | undefined, now: number): FailedTasks {
  const contents = entity?.hasExpired(now) === false ? entity.contents : undefined;
  return new FailedTasks(failedTaskRecords(() => contents?.get(failedTasksField)));
}

/** Encodes a task's records. Each is encoded apart, so that its values are nested no deeper. */
export function packRecords(taskRecords: TaskRecords, token: string): Uint8Array {
  const pack = (entry: string): Value => [
    entry,
    encodeValue(taskRecords.get(token, entry)!).slice(),
  ];
  return encodeValue(taskRecords.entries(token).map(pack)).slice();
}

/** Unpacks a failed task's input, steps and notifications, by default only for reading. */
export function recordsOf(
  { token, records }: FailedTask,
  into = new TaskRecords(() => undefined),
): StoredTask {
  for (const [entry, bytes] of decodeValue(records) as [string, Uint8Array][])
    into.set(token, entry, decodeValue(bytes));
  return StoredTask.find(into, token)!;
}
