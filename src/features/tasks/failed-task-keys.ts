/** Tracks the entities with failed tasks that this node leads, and removes tasks after their week. */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import type { Entity } from "../../state/entity.ts";
import { FailedTasks, failedTasksOf } from "./failed-tasks.ts";
import type { TaskTurns } from "./task-turns.ts";

/** How many entities a node trims at once. */
const trimsMax = 16;
/** The wait before a trim that has failed is tried again. */
const trimRetryMs = 60_000;

export class FailedTaskKeys {
  readonly #runtime: Runtime;
  /** The job that trims each entity's failed tasks. */
  readonly #jobs = new LedKeys<Job>();
  readonly #trims: WorkQueue<EntityName>;

  constructor(runtime: Runtime, turns: TaskTurns) {
    const { scheduler, clusterNow } = runtime;
    this.#runtime = runtime;
    this.#trims = new WorkQueue(scheduler, trimsMax, (name, ended) => {
      void turns
        .change(name, "", (_, draft) => new FailedTasks(draft.failedTaskRecords).trim(clusterNow()))
        .catch(() => {
          const job = this.#jobs.get(runtime.partitions.partitionOf(name), name);
          if (job !== undefined) scheduler.at(clusterNow() + trimRetryMs, job);
        })
        .then(ended);
    });
  }

  entityChanged(partition: PartitionId, entity: Entity): void {
    const { name, hasFailedTasks } = entity;
    if (!hasFailedTasks && this.#jobs.size === 0) return;
    const { scheduler, clusterNow } = this.#runtime;
    const known = this.#jobs.get(partition, name);
    if (hasFailedTasks && !this.#runtime.isHeld() && !entity.hasExpired(clusterNow())) {
      const job = known ?? { ...newJob(() => this.#trim(name)), isUpkeep: true };
      this.#jobs.set(partition, name, job);
      scheduler.at(failedTasksOf(entity, clusterNow()).trimAt, job);
    } else if (known !== undefined) {
      this.#jobs.delete(partition, name);
      scheduler.cancel(known);
    }
  }

  partitionEnded(partition: PartitionId): void {
    for (const job of this.#jobs.take(partition)) this.#runtime.scheduler.cancel(job);
  }

  #trim(name: EntityName): void {
    this.#trims.add(name, name, false);
    this.#trims.run();
  }
}
