/** Tracks the entities with failed tasks that this node leads, and removes tasks after their week. */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import type { Entity } from "../../state/entity.ts";
import { LedEntities } from "../timers/led-entities.ts";
import { FailedTasks, failedTasksOf } from "./failed-tasks.ts";
import type { TaskTurns } from "./task-turns.ts";

/** How many entities a node trims at once. */
const trimsMax = 16;
/** The wait before a trim that has failed is tried again. */
const trimRetryMs = 60_000;

export class FailedTaskKeys {
  readonly #runtime: Runtime;
  /** The job that trims each entity's failed tasks. */
  readonly #jobs = new Map<EntityName, Job>();
  readonly #byPartition = new LedEntities();
  readonly #trims: WorkQueue<EntityName>;

  constructor(runtime: Runtime, turns: TaskTurns) {
    const { scheduler, clusterNow } = runtime;
    this.#runtime = runtime;
    this.#trims = new WorkQueue(scheduler, trimsMax, (name, ended) => {
      void turns
        .change(name, "", (_, draft) => new FailedTasks(draft.failedTaskRecords).trim(clusterNow()))
        .catch(() => {
          const job = this.#jobs.get(name);
          if (job !== undefined) scheduler.at(clusterNow() + trimRetryMs, job);
        })
        .then(ended);
    });
  }

  entityChanged(partition: PartitionId, entity: Entity): void {
    const { name, hasFailedTasks } = entity;
    if (!hasFailedTasks && this.#jobs.size === 0) return;
    const { scheduler, clusterNow } = this.#runtime;
    if (hasFailedTasks && !this.#runtime.isHeld() && !entity.hasExpired(clusterNow())) {
      const job = this.#jobs.get(name) ?? { ...newJob(() => this.#trim(name)), isUpkeep: true };
      this.#jobs.set(name, job);
      this.#byPartition.add(partition, name);
      scheduler.at(failedTasksOf(entity, clusterNow()).trimAt, job);
    } else if (this.#jobs.has(name)) {
      this.#byPartition.delete(partition, name);
      this.#forget(name);
    }
  }

  partitionEnded(partition: PartitionId): void {
    for (const name of this.#byPartition.take(partition)) this.#forget(name);
  }

  #trim(name: EntityName): void {
    this.#trims.add(name, name, false);
    this.#trims.run();
  }

  #forget(name: EntityName): void {
    this.#runtime.scheduler.cancel(this.#jobs.get(name)!);
    this.#jobs.delete(name);
  }
}
