/**
 * The failed tasks that one entity keeps. The records are a stored format: only add to them.
 *
 *     task   <token>   a `FailedTask`
 *     id     <id>      the `Latest` failed task with that id
 *     total  <name>    the numbers of `Total`
 *
 * The totals let a task be added or removed without visiting the others. Versions up to 0.8.0
 * have stored further totals, which nothing reads.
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

type Total = "count" | "bytes";

export class FailedTasks {
  readonly #records: TaskRecords;

  constructor(records: TaskRecords) {
    this.#records = records;
  }

  get count(): number {
    return this.#total("count");
  }

  /** The part of the key's room for failed tasks that is in use. From 1 on, it starts no tasks. */
  get share(): number {
    const { failedTasksMax, failedTasksBytesMax } = limits;
    return Math.max(this.count / failedTasksMax, this.#total("bytes") / failedTasksBytesMax);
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

  add(task: FailedTask, isSuperseded: boolean): void {
    const { id, token } = task;
    this.#write("task", token, task);
    if (!isSuperseded || this.withId(id) === undefined)
      this.#write("id", id, { token, isSuperseded });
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
    if (this.count <= 0) this.#records.remove("total");
  }

  #write(section: "task" | "id", key: string, value: FailedTask | Latest | undefined): void {
    const before = this.#records.get(section, key);
    this.#records.set(section, key, value);
    const growth = recordBytes(key, value) - recordBytes(key, before);
    this.#setTotal("bytes", this.#total("bytes") + growth);
    if (section === "task")
      this.#setTotal("count", this.count + (value ? 1 : 0) - (before === undefined ? 0 : 1));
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

/** Returns an entity's failed tasks for reading. They outlast its expiry. */
export function failedTasksOf(entity: Entity | undefined): FailedTasks {
  return new FailedTasks(failedTaskRecords(() => entity?.contents.get(failedTasksField)));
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
