/** Builds the views of the cluster's tasks by merging the reports of all nodes. */
import { checkKnownNames, quote } from "../../definition/checks/known-names.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { plainPrincipal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf } from "../../node/reports/reports.ts";
import type { WantedTask } from "../../node/reports/task-detail.ts";
import { compareTasks, type TaskQuery } from "../../node/reports/task-list.ts";
import { TaskTally } from "../../node/reports/task-tally.ts";
import { notInspectedText } from "../../views/failure-rows.ts";
import { sum } from "../../views/sum.ts";
import type { TaskDetailView, TasksView } from "../../views/task-views.ts";
import type { Overview } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { demandInspection } from "./inspection.ts";
import { notReported, survey } from "./survey.ts";
import { cursorOf } from "./task-query.ts";

const errorsMax = 5;

/** Returns one page of tasks, oldest first. @throws LatticeError for an unknown function or task */
export async function tasksOf(node: LatticeNode, query: TaskQuery): Promise<TasksView> {
  const view = await gatherTasks(node, query);
  // A misspelt name must not read as good news. Code that was removed may still have tasks.
  if (view.count === 0) await checkNames(node, query);
  return view;
}

/** Like `tasksOf`, but takes any name. */
export async function gatherTasks(node: LatticeNode, query: TaskQuery): Promise<TasksView> {
  const { limit } = query;
  const principal = plainPrincipal(query.principal);
  // One extra task shows whether another page follows.
  const wanted = JSON.stringify({ ...query, principal, limit: limit + 1 });
  const answers = await survey(node, "tasks", [wanted]);
  const reports = [...answers.values()];
  const tally = new TaskTally();
  for (const { kinds, errors } of reports) {
    tally.addKinds(kinds);
    for (const error of errors) tally.addError(error);
  }
  const found = reports
    .flatMap(({ tasks }) => tasks)
    .sort(compareTasks)
    // While a partition moves, two nodes may report it.
    .filter((task, at, all) => at === 0 || compareTasks(task, all[at - 1]!) !== 0);
  const covered = sum(reports, ({ partitionCount }) => partitionCount);
  return {
    count: sum(reports, ({ count }) => count),
    hiddenCount: sum(reports, ({ hiddenCount }) => hiddenCount),
    kinds: tally.kinds,
    errors: tally.commonestErrors(errorsMax),
    tasks: found.slice(0, limit),
    next: found.length > limit ? cursorOf(found[limit - 1]!) : undefined,
    missingPartitions: Math.max(0, node.parts.settings.partitionCount - covered),
    notReported: notReported(node, answers),
  };
}

/** The fields with which other views count the tasks of a function, or of all. */
export async function taskFieldsOf(
  node: LatticeNode,
  functionName = "",
): Promise<Pick<Overview, "tasks" | "tasksNotReported">> {
  const answers = await survey(node, "taskCounts");
  const tally = new TaskTally();
  for (const kinds of answers.values()) tally.addKinds(kinds);
  const tasks = tally.kinds.filter((kind) => functionName === "" || kind.function === functionName);
  const missing = notReported(node, answers);
  return {
    ...(tasks.length > 0 && { tasks }),
    ...(missing.length > 0 && { tasksNotReported: missing }),
  };
}

/**
 * Returns the task that a request names with `/FUNCTION/KEY?id=`.
 * @throws LatticeError `invalid_argument`, `permission_denied`, `not_found`, `unavailable`
 */
export async function taskOf(
  node: LatticeNode,
  request: AdmittedRequest,
  { onlyFailed = false } = {},
): Promise<TaskDetailView> {
  const { entity, id } = namedTaskOf(request);
  const { functionName, key } = splitEntityName(entity);
  demandInspection(node, request, functionName, key);
  // Unlike `node.where`, this also finds the keys of a function that a release has removed.
  const primary = node.parts.routes.primaryOf(node.parts.partitions.partitionOf(entity));
  const principal = plainPrincipal(request.principal);
  const wanted: WantedTask = { principal, entity, id, onlyFailed };
  const task = await reportOf(node.parts, primary, "task", [JSON.stringify(wanted)]);
  if (task === undefined)
    throw new LatticeError("unavailable", notInspectedText({ node: primary }));
  if (task !== null) return task;
  const what = onlyFailed ? `failed task ${quote(id)}` : `task ${quote(id)}: it may have ended`;
  throw new LatticeError("not_found", `${printable(entity)} has no ${what}`);
}

/** Reads `/FUNCTION/KEY?id=` from a request. @throws LatticeError `invalid_argument` */
function namedTaskOf({ path, query }: AdmittedRequest): { entity: string; id: string } {
  const entity = path.slice(1).join("/");
  const id = new URLSearchParams(query).get("id") ?? "";
  if (id !== "" && entity.includes("/")) return { entity, id };
  throw new LatticeError(
    "invalid_argument",
    "add /FUNCTION/KEY?id=ID, with a task from /admin/tasks",
  );
}

async function checkNames(node: LatticeNode, { target, name }: TaskQuery): Promise<void> {
  const { registry } = node;
  const [functionName = ""] = target.split("/", 1);
  const { tasks: kinds = [] } = await taskFieldsOf(node, functionName);
  if (functionName !== "" && kinds.length === 0) registry.find(functionName);
  if (name === undefined || kinds.some((kind) => kind.name === name)) return;
  const declared = registry
    .summary()
    .filter((each) => functionName === "" || each.name === functionName)
    .flatMap((each) => Object.keys(registry.find(each.name).definition.tasks ?? {}));
  checkKnownNames("tasks", "task", [name], declared);
}
