/** Counts the tasks that are stuck and those that have failed, for operators. */
import type { TaskError } from "../../definition/task-view.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric } from "../../runtime/hooks.ts";
import { taskSite } from "./runs.ts";

/** How many of the missing tasks and handlers a node's status names. */
const namedMax = 3;
/** How the name of what a task lacks begins, if its code has skipped a record. */
export const recordedStepOf = "a recorded step of ";

export class TaskTroubles {
  readonly #runtime: Runtime;
  /** What each stuck task of an entity lacks, such as "the handler order.book". */
  readonly #missing = new Map<EntityName, readonly string[]>();
  /** The number of stuck tasks, by what they lack. */
  readonly #stuckCounts = new Map<string, number>();
  /** The errors of each entity's tasks whose call or `onEnd` keeps failing. */
  readonly #failing = new Map<EntityName, readonly string[]>();
  #stuckCount = 0;
  #failedCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  lacksCode(entity: EntityName): boolean {
    return this.#missing.has(entity);
  }

  /** Replaces the list of what an entity's tasks lack, which has one item for each stuck task. */
  setMissing(entity: EntityName, missing: readonly string[]): void {
    for (const code of missing) {
      if (!this.#stuckCounts.has(code))
        this.#runtime.platform.logger.warn("tasks are left without code", { entity, lacks: code });
      this.#count(code, 1);
    }
    for (const code of this.#missing.get(entity) ?? []) this.#count(code, -1);
    if (missing.length === 0) this.#missing.delete(entity);
    else this.#missing.set(entity, missing);
  }

  /** Replaces the errors of an entity's tasks whose call or `onEnd` keeps failing. */
  setFailing(entity: EntityName, errors: readonly string[]): void {
    const added = errors.length - (this.#failing.get(entity)?.length ?? 0);
    const fields = { entity, error: errors.at(-1) };
    if (added > 0)
      this.#runtime.platform.logger.warn("a task's call or onEnd keeps failing", fields);
    this.#stuckCount += added;
    if (errors.length === 0) this.#failing.delete(entity);
    else this.#failing.set(entity, errors);
  }

  failed(entity: EntityName, task: string, error: TaskError): void {
    const { functionName, key } = splitEntityName(entity);
    const { operation } = taskSite(entity, task);
    this.#failedCount += 1;
    this.#runtime.turns.meter.failures.noteOutsideTurn(functionName, operation, key, error);
  }

  status(): object {
    const count = this.#stuckCount;
    if (count === 0) return {};
    const all = [...this.#stuckCounts];
    const code = summaryOf(all.filter(([lacks]) => !lacks.startsWith(recordedStepOf)));
    const steps = summaryOf(all.filter(([lacks]) => lacks.startsWith(recordedStepOf)));
    const lacking = code.count + steps.count;
    const ways = "roll back if it was renamed, and otherwise use `tasks --retry --force`";
    // Errors may quote keys and state, which not every reader of the status may see.
    const problem = [
      ...waitingFor(code.count, `missing code (${code.named}): deploy it`),
      ...waitingFor(steps.count, `a step that the code skips (${steps.named}): ${ways}`),
      ...waitingFor(count - lacking, "a handler that keeps failing: fix it"),
    ].join("; ");
    const remedy = { advice: "to list them", command: ["tasks", "--status", "stuck"] };
    return { stuckTasks: { count, withoutCode: lacking, problem, ...remedy } };
  }

  metrics(): FeatureMetric[] {
    return [
      {
        name: "tasks_stuck",
        help: "Tasks that wait for missing code or a failing handler.",
        value: this.#stuckCount,
      },
      { name: "tasks_failed_total", help: "Tasks that have failed.", value: this.#failedCount },
    ];
  }

  #count(code: string, change: number): void {
    const count = (this.#stuckCounts.get(code) ?? 0) + change;
    if (count === 0) this.#stuckCounts.delete(code);
    else this.#stuckCounts.set(code, count);
    this.#stuckCount += change;
  }
}

/** Adds up counts of stuck tasks, and names the first few things that they lack. */
function summaryOf(counts: readonly [string, number][]): { count: number; named: string } {
  const names = counts.slice(0, namedMax).map(([lacks]) => lacks);
  const named = names.join(", ") + (counts.length > namedMax ? ", …" : "");
  return { count: counts.reduce((sum, [, each]) => sum + each, 0), named };
}

function waitingFor(count: number, what: string): string[] {
  const [who, whom] = count === 1 ? ["1 task waits", "task"] : [`${count} tasks wait`, "tasks"];
  return count === 0 ? [] : [`${who} for ${what}, or cancel the ${whom}`];
}
