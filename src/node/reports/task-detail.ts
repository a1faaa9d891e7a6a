/** Reports one task with its input and steps, as seen by its key's primary. */
import type { TaskError } from "../../definition/task-view.ts";
import { failedTasksOf, recordsOf } from "../../features/tasks/failed-tasks.ts";
import { tasksFeature } from "../../features/tasks/feature.ts";
import { operatorError } from "../../features/tasks/handler-errors.ts";
import {
  isOutcome,
  StoredTask,
  taskRecordsOf,
  type Cause,
  type StepRecord,
} from "../../features/tasks/stored-task.ts";
import {
  failedSummaryOf,
  shownError,
  shownMessage,
  type TaskSummary,
} from "../../features/tasks/task-summary.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { Entity } from "../../state/entity.ts";
import type { StepView, TaskDetailView } from "../../views/task-views.ts";
import type { NodeParts } from "../node-parts.ts";
import { inputText } from "./sends.ts";
import { listedTaskOf } from "./task-list.ts";
import { Visibility } from "./visibility.ts";

const stepsMax = 1_000;
const valueLengthMax = 64_000;
/** How many characters the results of all shown steps share. */
const resultsLengthMax = 1_000_000;

export interface WantedTask {
  readonly principal: Principal;
  readonly entity: EntityName;
  /** A token, or an id. An id means the unfinished task, or else the one that failed last. */
  readonly id: string;
  readonly onlyFailed: boolean;
}

interface Found {
  readonly task: StoredTask;
  readonly summary: TaskSummary;
  readonly warning?: string | undefined;
}

/**
 * Returns a task, or `null` if the key has no such task.
 * @throws LatticeError `unavailable` if this node does not lead the key
 */
export function taskDetailOf(parts: NodeParts, wanted: WantedTask): TaskDetailView | null {
  const { partitions, registry } = parts;
  const name = wanted.entity;
  const replica = partitions.replica(partitions.partitionOf(name));
  if (replica?.serving !== "primary") throw new LatticeError("unavailable", `${name} has moved`);
  const entity = replica.glance(name);
  const found = findUnfinished(parts, entity, wanted) ?? findFailed(entity, wanted);
  if (found === undefined) return null;
  const { task, summary, warning } = found;
  const visibility = new Visibility(wanted.principal, registry);
  const steps = [...task.list("step")].sort(([, a], [, b]) => compareSteps(a, b));
  const shown = steps.slice(-stepsMax);
  const lengthMax = Math.min(valueLengthMax, resultsLengthMax / shown.length);
  return {
    ...listedTaskOf(summary, visibility),
    warning,
    retryCount: task.start.retryCount ?? 0,
    input: visibility.seesState(name) ? inputText(task.start.input, valueLengthMax) : undefined,
    onEnd: task.start.onEnd,
    now: Math.floor(parts.clusterNow()),
    stepCount: steps.length,
    steps: shown.map((step) => stepOf(step, name, visibility, lengthMax)),
  };
}

function findUnfinished(
  parts: NodeParts,
  entity: Entity | undefined,
  wanted: WantedTask,
): Found | undefined {
  const index = parts.feature(tasksFeature)?.index;
  if (wanted.onlyFailed || index === undefined) return undefined;
  const records = taskRecordsOf(entity, parts.expiryNow());
  const task =
    StoredTask.find(records, wanted.id) ??
    StoredTask.all(records).find(({ start }) => start.id === wanted.id);
  return task && { task, summary: index.summarise(wanted.entity, task) };
}

function findFailed(entity: Entity | undefined, wanted: WantedTask): Found | undefined {
  const { id } = wanted;
  const all = failedTasksOf(entity);
  // Once the last task with an id is gone, only a search finds the earlier ones.
  const failed = all.find(id) ?? all.withId(id) ?? all.all().find((task) => task.id === id);
  if (failed === undefined) return undefined;
  const summary = failedSummaryOf(wanted.entity, all, failed);
  return { task: recordsOf(failed), summary, warning: all.viewOf(failed).warning };
}

function compareSteps(a: StepRecord, b: StepRecord): number {
  const orderOf = (record: StepRecord): number =>
    isOutcome(record) ? (record.order ?? 0) : Number.MAX_SAFE_INTEGER;
  return (a.startedAt ?? 0) - (b.startedAt ?? 0) || orderOf(a) - orderOf(b);
}

function stepOf(
  [name, record]: [string, StepRecord],
  entity: EntityName,
  visibility: Visibility,
  lengthMax: number,
): StepView {
  const { kind, state, startedAt, endedAt, attempt: attempts } = record;
  const error = visibility.taskError(shownError(latestError(record)));
  const step = { name, kind, state, startedAt, endedAt, attempts, error };
  if (!isOutcome(record)) return { ...step, until: record.until };
  if (record.state === "failed")
    return visibility.mayOperate ? { ...step, causes: causesOf(record.cause) } : step;
  if (!visibility.seesState(entity)) return step;
  return { ...step, result: inputText(record.result, lengthMax) };
}

function latestError(record: StepRecord): TaskError | undefined {
  if (record.state === "failed") return operatorError(record);
  return record.state === "done" ? record.lastError : record.error;
}

function causesOf(cause: Cause | undefined): string[] {
  if (cause === undefined) return [];
  const { name = "Error", code, status = cause.statusCode, message } = cause;
  const label = [name, code, status].filter((word) => word !== undefined).join(" ");
  return [shownMessage(`${label}: ${message}`), ...causesOf(cause.cause)];
}
