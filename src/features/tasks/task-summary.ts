/** Condenses a task's records to what a list of tasks shows. */
import type { TaskError } from "../../definition/task-view.ts";
import type { EntityName } from "../../model/ids.ts";
import { shortened } from "../../model/shown.ts";
import { readableText } from "../../platform/readable-fields.ts";
import type { FailedTask, FailedTasks } from "./failed-tasks.ts";
import { operatorError } from "./handler-errors.ts";
import { viewOf, type StoredTask } from "./stored-task.ts";

const messageLengthMax = 500;

/** A task without its input and steps. `ListedTaskView` explains the fields. */
export interface TaskSummary {
  readonly entity: EntityName;
  readonly token: string;
  readonly id: string;
  readonly name: string;
  readonly status: "failed" | "stuck" | "running" | "waiting";
  readonly startedAt: number;
  readonly step: string | undefined;
  readonly error: TaskError | undefined;
  readonly attempt?: number | undefined;
  readonly wakeAt?: number | undefined;
  readonly failedAt?: number;
  readonly needsForce?: boolean;
}

/** The latest summary of each failed task, which is reused when its entity changes. */
const failedSummaries = new WeakMap<FailedTask, TaskSummary>();

export function summaryOf(
  entity: EntityName,
  task: StoredTask,
  whyStuck: TaskError | undefined,
): TaskSummary {
  const { id, name, status: state, startedAt, step, attempt, wakeAt, lastError } = viewOf(task);
  const activity = state === "sleeping" || state === "waiting" ? "waiting" : "running";
  const status = whyStuck === undefined ? activity : "stuck";
  const error = shownError(whyStuck ?? lastError);
  return { entity, token: task.token, id, name, status, startedAt, step, error, attempt, wakeAt };
}

export function failedSummaryOf(
  entity: EntityName,
  all: FailedTasks,
  task: FailedTask,
): TaskSummary {
  const needsForce = all.viewOf(task).warning !== undefined;
  let summary = failedSummaries.get(task);
  if (summary?.needsForce === needsForce) return summary;
  const { token, id, name, startedAt, step, failedAt } = task;
  const [status, error] = ["failed", shownError(operatorError(task))] as const;
  summary = { entity, token, id, name, status, startedAt, step, error, failedAt, needsForce };
  failedSummaries.set(task, summary);
  return summary;
}

export function shownError(error: TaskError | undefined): TaskError | undefined {
  return error && { code: error.code, message: shownMessage(error.message) };
}

/** Redacts and shortens a message, which may quote secrets such as the address of a database. */
export function shownMessage(message: string): string {
  const text = readableText(message);
  return shortened(text, messageLengthMax);
}
