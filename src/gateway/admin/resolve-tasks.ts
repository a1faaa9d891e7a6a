/**
 * Retries or discards failed tasks. Work on many follows the pages of the list, in which a task
 * keeps its place, so one that fails again is not visited twice.
 */
import { checkKnownNames, quote } from "../../definition/checks/known-names.ts";
import {
  discardTaskOperation,
  forceRetryTaskOperation,
  forceStuckTaskOperation,
  retryTaskOperation,
  type Resolution,
} from "../../features/tasks/retry.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { TaskQuery } from "../../node/reports/task-list.ts";
import { intervene } from "../../runtime/calls/interventions.ts";
import { uncoveredNotes } from "../../views/failure-rows.ts";
import type { ListedTaskView, SweepProgress, TaskAction } from "../../views/task-views.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { taskQueryOf } from "../views/task-query.ts";
import { gatherTasks, taskOf } from "../views/tasks.ts";
import { Sweep, type Job, type Jobs } from "./sweep.ts";

const pageSize = 2_000;

const counters = {
  done: "count",
  "needs-force": "needForceCount",
  "id-in-use": "refusedCount",
} as const;
const refusals = {
  gone: "it has just been retried or discarded",
  "needs-force": "it can only be retried with force",
  "id-in-use": "another task with its id has not ended",
  full: "its key has no room until other tasks end",
} as const;

/**
 * Retries or discards the task that a request names.
 * @throws LatticeError `failed_precondition` if its key refuses, and as `taskOf` does
 */
export async function resolveTask(
  node: LatticeNode,
  request: AdmittedRequest,
  action: TaskAction,
): Promise<void> {
  const task = await taskOf(node, request, { onlyFailed: true });
  const result = await resolve(node, task, operationOf(request, action));
  if (result === "done") return;
  const warning = result === "needs-force" && task.warning !== undefined ? `: ${task.warning}` : "";
  const code = result === "gone" ? "not_found" : "failed_precondition";
  throw new LatticeError(code, `task ${quote(task.id)}: ${refusals[result]}${warning}`);
}

/**
 * Retries tasks that are stuck because their code skips a record: the one that `id` names, or with
 * `all=true` those that match the filters of the list.
 * @throws LatticeError `failed_precondition` if the named task is not such a one, and as `taskOf` does
 */
export async function forceStuckTasks(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<AsyncIterable<SweepProgress>> {
  const given = new URLSearchParams(request.query);
  const known = ["id", "all", "force", "name", "olderThanMs", "newerThanMs"];
  checkKnownNames("retry-stuck", "parameter", [...given.keys()], known);
  const sweep = new Sweep(node, 0);
  if (given.get("all") === "true") {
    const query = { ...taskQueryOf(node, request), statuses: ["stuck"] };
    return sweep.run(taskJobs(sweep, query, forceStuckTaskOperation));
  }
  const task = await taskOf(node, request);
  if ((await resolve(node, task, forceStuckTaskOperation)) !== "done") {
    const message = `task ${quote(task.id)} is not stuck at a recorded step, so force would not help`;
    throw new LatticeError("failed_precondition", message);
  }
  sweep.counts.count = 1;
  return sweep.run();
}

export function operationOf(request: AdmittedRequest, action: TaskAction): string {
  if (action === "discard") return discardTaskOperation;
  return isForced(request) ? forceRetryTaskOperation : retryTaskOperation;
}

export function isForced({ query }: AdmittedRequest): boolean {
  return new URLSearchParams(query).get("force") === "true";
}

function resolve(node: LatticeNode, task: ListedTaskView, operation: string): Promise<Resolution> {
  const entity = entityName(task.function, task.key);
  return intervene(node.parts, entity, operation, task.token) as Promise<Resolution>;
}

/** Yields a job for each task that matches a query. */
export async function* taskJobs(sweep: Sweep, query: TaskQuery, operation: string): Jobs {
  for (let after: TaskQuery["after"]; ;) {
    const page = await gatherTasks(sweep.node, { ...query, after, limit: pageSize });
    sweep.note(...uncoveredNotes(page));
    for (const task of page.tasks) yield jobOf(sweep, task, operation);
    if (page.next === undefined) return;
    after = page.tasks.at(-1);
  }
}

function jobOf(sweep: Sweep, task: ListedTaskView, operation: string): Job {
  const key = entityName(task.function, task.key);
  const subject = `${key}, task ${task.id}`;
  return {
    key,
    itemCount: 1,
    fullText: `${subject}: ${refusals.full}.`,
    async advance() {
      const result = await resolve(sweep.node, task, operation);
      if (result === "full") return result;
      if (result === "id-in-use") sweep.note(`${subject}: ${refusals[result]}.`);
      // A task that somebody else has dealt with is not counted.
      if (result !== "gone") sweep.counts[counters[result]] += 1;
      return "done";
    },
  };
}
