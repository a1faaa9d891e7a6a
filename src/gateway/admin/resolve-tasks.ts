/**
 * Retries or discards failed tasks. Work on many follows the pages of the list, in which a task
 * keeps its place, so one that fails again is not visited twice. Each task is one commit, so the
 * work can be interrupted and repeated at any time.
 */
import { checkKnownNames, quote } from "../../definition/checks/known-names.ts";
import {
  discardTaskOperation,
  forceRetryTaskOperation,
  retryTaskOperation,
  type Resolution,
} from "../../features/tasks/retry.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { TaskQuery } from "../../node/reports/task-list.ts";
import { intervene } from "../../runtime/calls/interventions.ts";
import { uncoveredNotes } from "../../views/failure-rows.ts";
import type {
  ListedTaskView,
  TaskAction,
  TasksProgress,
  TasksView,
} from "../../views/task-views.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { taskQueryOf } from "../views/task-query.ts";
import { gatherTasks, taskOf, tasksOf } from "../views/tasks.ts";
import { jobsMax, patienceMs, pauseMs, problemsMax } from "./resolve-all.ts";

const pageSize = 2_000;
const parameters = ["all", "force", "name", "status", "olderThanMs", "newerThanMs"];

const refusals = {
  gone: "it has just been retried or discarded",
  "needs-force": "it can only be retried with force",
  "id-in-use": "another task with its id has not ended",
  full: "its key has no room until other tasks end",
} as const;

/**
 * Retries or discards the task that a request names, and returns its id.
 * @throws LatticeError `failed_precondition` if its key refuses, and as `taskOf` does
 */
export async function resolveTask(
  node: LatticeNode,
  request: AdmittedRequest,
  action: TaskAction,
): Promise<string> {
  const task = await taskOf(node, request, { onlyFailed: true });
  const result = await resolve(node, task, operationOf(request, action));
  if (result === "done") return task.id;
  const warning = result === "needs-force" && task.warning !== undefined ? `: ${task.warning}` : "";
  const code = result === "gone" ? "not_found" : "failed_precondition";
  throw new LatticeError(code, `task ${quote(task.id)}: ${refusals[result]}${warning}`);
}

/**
 * Returns the steps of the work on all matching tasks, which advances only while they are read.
 * @throws LatticeError `invalid_argument`, and as `tasksOf` does
 */
export async function resolveTasks(
  node: LatticeNode,
  request: AdmittedRequest,
  action: TaskAction,
): Promise<AsyncIterable<TasksProgress>> {
  // A misspelt filter must not widen the action.
  checkKnownNames(action, "parameter", [...new URLSearchParams(request.query).keys()], parameters);
  const filter = taskQueryOf(node, request);
  if (!filter.statuses.includes("failed"))
    throw new LatticeError("invalid_argument", `${action} is only for failed tasks`);
  const [from, until] = filter.started;
  const started = [from, Math.min(until, node.parts.clusterNow())] as const;
  const query = { ...filter, statuses: ["failed"], started, limit: pageSize };
  return new Sweep(node, operationOf(request, action)).steps(query, await tasksOf(node, query));
}

function operationOf({ query }: AdmittedRequest, action: TaskAction): string {
  if (action === "discard") return discardTaskOperation;
  return new URLSearchParams(query).get("force") === "true"
    ? forceRetryTaskOperation
    : retryTaskOperation;
}

function resolve(node: LatticeNode, task: ListedTaskView, operation: string): Promise<Resolution> {
  const entity = entityName(task.function, task.key);
  return intervene(node.parts, entity, operation, task.token) as Promise<Resolution>;
}

type Counter = Exclude<keyof TasksProgress, "total" | "problems">;

/** One pass over the failed tasks that match a query. */
class Sweep {
  readonly #node: LatticeNode;
  readonly #operation: string;
  readonly #counts = { count: 0, needForceCount: 0, refusedCount: 0, unreachedCount: 0 };
  readonly #problems = new Set<string>();
  /** The keys that stayed full or did not answer. Their other tasks are only counted. */
  readonly #givenUp = new Map<EntityName, Counter>();

  constructor(node: LatticeNode, operation: string) {
    this.#node = node;
    this.#operation = operation;
  }

  async *steps(query: TaskQuery, first: TasksView): AsyncGenerator<TasksProgress> {
    let visitedCount = 0;
    const progress = () => ({ ...this.#counts, total: Math.max(visitedCount, first.count) });
    let page = first;
    for (;;) {
      for (const note of uncoveredNotes(page)) this.#note(note);
      for (let at = 0; at < page.tasks.length; at += jobsMax) {
        yield progress();
        const batch = page.tasks.slice(at, at + jobsMax);
        await Promise.all(batch.map((task) => this.#visit(task)));
        visitedCount += batch.length;
      }
      if (page.next === undefined) break;
      page = await gatherTasks(this.#node, { ...query, after: page.tasks.at(-1) });
    }
    yield { ...progress(), problems: [...this.#problems] };
  }

  async #visit(task: ListedTaskView): Promise<void> {
    const entity = entityName(task.function, task.key);
    const counter = this.#givenUp.get(entity) ?? (await this.#attempt(entity, task));
    if (counter !== undefined) this.#counts[counter] += 1;
  }

  /** Acts on a task, and returns where to count it: nowhere if somebody else has dealt with it. */
  async #attempt(entity: EntityName, task: ListedTaskView): Promise<Counter | undefined> {
    try {
      const result = await this.#resolveOnceRoom(task);
      if (result === "done") return "count";
      if (result === "gone") return undefined;
      if (result === "needs-force") return "needForceCount";
      if (result === "full") this.#givenUp.set(entity, "refusedCount");
      this.#note(`${entity}, task ${task.id}: ${refusals[result]}.`);
      return "refusedCount";
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#givenUp.set(entity, "unreachedCount");
      this.#note(`${entity}: ${error.message}.`);
      return "unreachedCount";
    }
  }

  async #resolveOnceRoom(task: ListedTaskView): Promise<Resolution> {
    const { clock, timers } = this.#node.parts.foundation.platform;
    const until = clock.now() + patienceMs;
    for (;;) {
      const result = await resolve(this.#node, task, this.#operation);
      if (result !== "full" || clock.now() > until) return result;
      await new Promise<void>((resume) => timers.after(pauseMs, resume));
    }
  }

  #note(problem: string): void {
    if (this.#problems.size < problemsMax) this.#problems.add(problem);
  }
}
