/** Counts the tasks that lack code and those that have failed, for operators. */
import type { TaskError } from "../../definition/task-view.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric } from "../../runtime/hooks.ts";
import { taskSite } from "./runs.ts";

/** How many of the missing tasks and handlers a node's status names. */
const namedMax = 3;

export class TaskTroubles {
  readonly #runtime: Runtime;
  /** What each stuck task of an entity lacks, such as "the handler order.book". */
  readonly #missing = new Map<EntityName, readonly string[]>();
  /** The number of stuck tasks, by what they lack. */
  readonly #stuckCounts = new Map<string, number>();
  #stuckCount = 0;
  #failedCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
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

  failed(entity: EntityName, task: string, error: TaskError): void {
    const { functionName, key } = splitEntityName(entity);
    const { operation } = taskSite(entity, task);
    this.#failedCount += 1;
    this.#runtime.turns.meter.failures.noteOutsideTurn(functionName, operation, key, error);
  }

  status(): object {
    const count = this.#stuckCount;
    if (count === 0) return {};
    const all = [...this.#stuckCounts.keys()];
    const named = all.slice(0, namedMax).join(", ") + (all.length > namedMax ? ", …" : "");
    const [who, whom] = count === 1 ? ["1 task waits", "task"] : [`${count} tasks wait`, "tasks"];
    const problem = `${who} for missing code (${named}): deploy it, or cancel the ${whom}`;
    return { stuckTasks: { count, problem } };
  }

  metrics(): FeatureMetric[] {
    return [
      { name: "tasks_stuck", help: "Tasks that wait for missing code.", value: this.#stuckCount },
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
