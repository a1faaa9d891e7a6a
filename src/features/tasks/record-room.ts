/**
 * Decides which changes of a report fit into the task records of a key. A step that does not fit is
 * recorded as failed. Its run has already gone on with the result, so the run loses its claim, and
 * the step throws in the replay. A reserve leaves room for `catch` and `finally` to undo things.
 */
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { valueBytes } from "../../state/crdt/stored-value.ts";
import type { Entity } from "../../state/entity.ts";
import type { Change } from "./messages.ts";
import { withHistory } from "./step-history.ts";
import {
  hasRoom,
  isOutcome,
  taskRecordsAreFull,
  type StepRecord,
  type StoredTask,
} from "./stored-task.ts";

const reserveBytes = 1024 * 1024;
/** The largest record that may use the reserve, so that a few results cannot use it up. */
const reservedRecordBytesMax = 64 * 1024;

export class RecordRoom {
  readonly #task: StoredTask;
  readonly #entity: Entity;
  readonly #runtime: Runtime;
  #addedBytes = 0;
  #hasRefused = false;

  constructor(task: StoredTask, entity: Entity, runtime: Runtime) {
    this.#task = task;
    this.#entity = entity;
    this.#runtime = runtime;
  }

  /** Returns whether to apply a change. If there is no room, this fails its step or its task. */
  admit(change: Change): boolean {
    if (change.type !== "step") return change.type === "event" || !this.#hasRefused;
    const { name, record } = change;
    const present = this.#task.get(`step:${name}`);
    // Only the attempts that had begun are sure not to depend on a refused result.
    if (this.#hasRefused && (present?.state !== "running" || this.#task.isEnding)) return false;
    // The outcome of a call already has its room, and only gains its order.
    if (isOutcome(present) || this.#take(record)) return true;
    this.#refuse(name, record);
    return false;
  }

  #take(record: StepRecord): boolean {
    const bytes = valueBytes(record as unknown as Value);
    const mayUseReserve = bytes <= reservedRecordBytesMax && this.#task.get("full") === true;
    if (!hasRoom(this.#entity, this.#addedBytes + bytes - (mayUseReserve ? reserveBytes : 0)))
      return false;
    this.#addedBytes += bytes;
    return true;
  }

  #refuse(name: string, record: StepRecord): void {
    const task = this.#task;
    const { clusterNow } = this.#runtime;
    const message = `task ${task.start.name}, step ${name}: ${taskRecordsAreFull}; return less, or start a new task`;
    const failed = { state: "failed", error: { code: "too_large", message } } as const;
    this.#hasRefused = true;
    task.set("full", true);
    if (this.#take(failed)) {
      const order = isOutcome(record) ? (record.order ?? null) : null;
      const before = task.get(`step:${name}`);
      const hadEffect = before?.state === "running" && record.state === "done";
      const outcome = { ...failed, order, ...(hadEffect && { hadEffect }) };
      task.set(`step:${name}`, withHistory(outcome, before, clusterNow()));
      task.set("claim", undefined);
    } else {
      task.end(failed);
    }
  }
}
