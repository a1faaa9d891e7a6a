/** Counts and lists the tasks that a node leads, from their summaries. */
import { tasksFeature } from "../../features/tasks/feature.ts";
import type { TaskGroup } from "../../features/tasks/task-index.ts";
import type { TaskSummary } from "../../features/tasks/task-summary.ts";
import { splitEntityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { ListedTaskView, TaskKindView, TasksView } from "../../views/task-views.ts";
import type { NodeParts } from "../node-parts.ts";
import { Oldest } from "./oldest.ts";
import { filterOf } from "./refused-sends.ts";
import { TaskTally } from "./task-tally.ts";
import { Visibility } from "./visibility.ts";

/** How many of its commonest errors a node reports. */
const errorsMax = 50;

/** The sort key of a task. It never changes, even when the task is retried. */
export type TaskPlace = Pick<TaskSummary, "startedAt" | "token">;

export interface TaskQuery {
  readonly principal: Principal;
  /** A function, `function/key`, or "" for all. */
  readonly target: string;
  readonly name: string | undefined;
  readonly statuses: readonly string[];
  /** The earliest and the latest start, in cluster time. */
  readonly started: readonly [from: number, until: number];
  /** The earliest and the latest failure. */
  readonly failed?: readonly [from: number, until: number];
  readonly after: TaskPlace | undefined;
  readonly limit: number;
}

export interface TaskReport extends Pick<
  TasksView,
  "count" | "hiddenCount" | "kinds" | "errors" | "tasks"
> {
  /** The number of partitions that this report covers. */
  readonly partitionCount: number;
}

export function compareTasks(a: TaskPlace, b: TaskPlace): number {
  return a.startedAt - b.startedAt || Number(a.token > b.token) - Number(a.token < b.token);
}

/** Counts the tasks by kind. It visits only those that have just changed. */
export async function taskCountsOf(parts: NodeParts): Promise<TaskKindView[]> {
  const index = parts.feature(tasksFeature)?.index;
  await index?.refresh();
  const tally = new TaskTally();
  for (const { functionName, name, status, count, isHandled } of index?.groups ?? []) {
    tally.add(functionName, name, status, count);
    if (isHandled) tally.add(functionName, name, "handled", count);
  }
  return tally.kinds;
}

/** Returns one page of tasks. It visits only those of the wanted kinds and statuses. */
export async function taskPageOf(parts: NodeParts, query: TaskQuery): Promise<TaskReport> {
  const { after, limit } = query;
  const isTarget = filterOf(query.target);
  const visibility = new Visibility(query.principal, parts.registry);
  const led = [...parts.partitions.held()].filter(([, replica]) => replica.serving === "primary");
  const tally = new TaskTally();
  const oldest = new Oldest<TaskSummary>(limit, compareTasks);
  let count = 0;
  let hiddenCount = 0;
  const visit = (task: TaskSummary): void => {
    if (!isTarget(task.entity) || !isWithin(task.startedAt, query.started)) return;
    if (query.failed && !isWithin(task.failedAt ?? 0, query.failed)) return;
    const { entity, name, status } = task;
    const { functionName } = splitEntityName(entity);
    const error = visibility.taskError(task.error);
    count += 1;
    tally.add(functionName, name, status, 1);
    if (error) tally.addError({ function: functionName, name, count: 1, ...error });
    if (!visibility.seesName(entity)) hiddenCount += 1;
    else if (after === undefined || compareTasks(task, after) > 0) oldest.offer(task);
  };
  const index = parts.feature(tasksFeature)?.index;
  await index?.scan((group) => wantsGroup(query, group), visit);
  return {
    count,
    hiddenCount,
    kinds: tally.kinds,
    errors: tally.commonestErrors(errorsMax),
    tasks: oldest.take().map((task) => listedTaskOf(task, visibility)),
    partitionCount: led.length,
  };
}

/** Returns a task without the details that the operator may not see. */
export function listedTaskOf(
  { entity, ...task }: TaskSummary,
  visibility: Visibility,
): ListedTaskView {
  const { functionName, key } = splitEntityName(entity);
  const listed = { function: functionName, key, ...task, error: visibility.taskError(task.error) };
  // Ids and the names of steps often derive from state, such as a customer's address.
  const mayInspect = visibility.mayOperate || visibility.seesState(entity);
  return mayInspect ? listed : { ...listed, id: task.token, step: undefined };
}

function isWithin(at: number, [from, until]: TaskQuery["started"]): boolean {
  return at >= from && at <= until;
}

function wantsGroup({ target, name, statuses }: TaskQuery, group: TaskGroup): boolean {
  return (
    statuses.includes(group.status) &&
    (name === undefined || name === group.name) &&
    (target === "" || target.split("/", 1)[0] === group.functionName)
  );
}
