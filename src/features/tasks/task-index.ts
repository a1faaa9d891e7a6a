/**
 * Keeps a summary of each task that this node leads, by kind and status, so that counting and
 * listing tasks reads no idle entity. A summary visits all of a task's steps, so changed entities
 * are summarised in the background or before a read, rather than at every commit.
 */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric } from "../../runtime/hooks.ts";
import { fillingShare, type FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { Entity } from "../../state/entity.ts";
import { failedTasksOf } from "./failed-tasks.ts";
import { StoredTask, taskRecordsOf } from "./stored-task.ts";
import type { TakeoverScan } from "./takeover-scan.ts";
import type { TaskDriver } from "./task-driver.ts";
import { failedSummaryOf, summaryOf, type TaskSummary } from "./task-summary.ts";

/** How long changes accumulate before they are summarised in the background. */
const refreshMs = 1_000;
/** After running for this long, a scan pauses so that the node can serve calls. */
const sliceMs = 4;

/** The tasks that share a function, a name, a status and `isHandled`. */
export interface TaskGroup extends Pick<TaskSummary, "name" | "status"> {
  readonly functionName: string;
  /** Whether these are failed tasks that their `onEnd` has handled. */
  readonly isHandled: boolean;
  readonly byEntity: Map<EntityName, readonly TaskSummary[]>;
  count: number;
}

export class TaskIndex {
  /** The entities whose failed tasks take much of their room. */
  readonly fillingRooms = new Map<EntityName, FillingRoom>();
  readonly #runtime: Runtime;
  readonly #driver: TaskDriver;
  readonly #takeover: TakeoverScan;
  readonly #led = new LedKeys<EntityName>();
  readonly #groups = new Map<string, TaskGroup>();
  /** The entities whose summaries are out of date. */
  readonly #changed = new Set<EntityName>();
  /** When the summarised entities expire, which no commit announces. */
  readonly #expiries = new Map<EntityName, number>();
  #refreshing = Promise.resolve();
  #isScheduled = false;

  constructor(runtime: Runtime, driver: TaskDriver, takeover: TakeoverScan) {
    this.#runtime = runtime;
    this.#driver = driver;
    this.#takeover = takeover;
  }

  /** The groups as of the last refresh. None is empty. */
  get groups(): TaskGroup[] {
    return [...this.#groups.values()];
  }

  has(partition: PartitionId, name: EntityName): boolean {
    return this.#led.get(partition, name) !== undefined;
  }

  /** Summarises an inherited entity at once, so that it need not be read again. */
  entityFound(partition: PartitionId, entity: Entity): void {
    this.#led.set(partition, entity.name, entity.name);
    const work = this.#update(entity.name, entity);
    while (work.next().done !== true);
  }

  /** Marks an entity's summaries as out of date. */
  invalidate(name: EntityName): void {
    this.#changed.add(name);
    this.#refreshLater();
  }

  entityChanged(partition: PartitionId, { name, hasTasks, hasFailedTasks }: Entity): void {
    if (hasTasks || hasFailedTasks) {
      this.#led.set(partition, name, name);
      this.invalidate(name);
    } else if (this.#led.get(partition, name) !== undefined) {
      this.#led.delete(partition, name);
      this.#remove(name);
    }
  }

  partitionEnded(partition: PartitionId): void {
    for (const name of this.#led.take(partition)) this.#remove(name);
  }

  /** Summarises an unfinished task as it is now. */
  summarise(entity: EntityName, task: StoredTask): TaskSummary {
    return summaryOf(entity, task, this.#driver.whyStuck(entity, task));
  }

  /** Resolves once the index shows all inherited tasks, and all changes until now. */
  async refresh(): Promise<void> {
    await this.#takeover.done();
    await this.#inSlices(this.#invalidateExpired());
    await this.#refreshChanged();
  }

  /** Summarises the entities that have changed until now. Refreshes run one after another. */
  #refreshChanged(): Promise<void> {
    this.#refreshing = this.#refreshing.then(() => this.#inSlices(this.#updateChanged()));
    return this.#refreshing;
  }

  /** Visits the tasks of the wanted groups as they were at one moment, without blocking the node. */
  async scan(
    isWanted: (group: TaskGroup) => boolean,
    visit: (task: TaskSummary) => void,
  ): Promise<void> {
    await this.refresh();
    const groups = this.groups.filter(isWanted).map(({ byEntity }) => [...byEntity.values()]);
    function* visits(): Generator<undefined> {
      for (const lists of groups) {
        for (const tasks of lists) {
          for (const task of tasks) {
            visit(task);
            yield;
          }
        }
      }
    }
    await this.#inSlices(visits());
  }

  metrics(): FeatureMetric[] {
    const countOf = (status: TaskGroup["status"]): number =>
      this.groups.reduce((sum, group) => (group.status === status ? sum + group.count : sum), 0);
    return [
      { name: "tasks_running", help: "Tasks that run or retry a step.", value: countOf("running") },
      { name: "tasks_waiting", help: "Tasks that sleep or wait.", value: countOf("waiting") },
      {
        name: "failed_tasks",
        help: "Failed tasks that are kept for a retry. See latticework tasks --status failed.",
        value: countOf("failed"),
      },
    ];
  }

  #refreshLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#runtime.scheduler.after(refreshMs, () => {
      void this.#refreshChanged().then(() => {
        this.#isScheduled = false;
        if (this.#changed.size > 0) this.#refreshLater();
      });
    });
  }

  *#invalidateExpired(): Generator<undefined> {
    const now = this.#runtime.expiryNow();
    for (const [name, expireAt] of this.#expiries) {
      if (expireAt <= now) this.#changed.add(name);
      yield;
    }
  }

  *#updateChanged(): Generator<undefined> {
    for (const name of [...this.#changed]) {
      this.#changed.delete(name);
      yield* this.#update(name);
      yield;
    }
  }

  /** Replaces an entity's summaries. It yields after each task, since one key may have thousands. */
  *#update(name: EntityName, given?: Entity): Generator<undefined> {
    const { partitions, expiryNow } = this.#runtime;
    const partition = partitions.partitionOf(name);
    if (this.#led.get(partition, name) === undefined) return;
    const entity = given ?? partitions.replica(partition)?.glance(name);
    const { functionName } = splitEntityName(name);
    const found = new Map<string, { tasks: TaskSummary[]; isHandled: boolean }>();
    const add = (task: TaskSummary, isHandled = false): void => {
      const id = `${isHandled ? "handled" : task.status} ${functionName} ${task.name}`;
      if (found.has(id)) found.get(id)!.tasks.push(task);
      else found.set(id, { tasks: [task], isHandled });
    };
    for (const task of StoredTask.all(taskRecordsOf(entity, expiryNow())))
      add(this.summarise(name, task));
    const failed = failedTasksOf(entity);
    for (const task of failed.all()) {
      add(failedSummaryOf(name, failed, task), task.isHandled);
      yield;
    }
    if (this.#led.get(partition, name) === undefined) return;
    this.#remove(name);
    if (found.size > 0 && entity?.expireAt !== undefined) this.#expiries.set(name, entity.expireAt);
    const { share } = failed;
    if (share >= fillingShare) this.fillingRooms.set(name, { type: "tasks", key: name, share });
    for (const [id, { tasks, isHandled }] of found) this.#add(id, functionName, tasks, isHandled);
  }

  #add(id: string, functionName: string, tasks: readonly TaskSummary[], isHandled: boolean): void {
    const { entity, name, status } = tasks[0]!;
    const group: TaskGroup = this.#groups.get(id) ?? {
      functionName,
      name,
      status,
      isHandled,
      byEntity: new Map(),
      count: 0,
    };
    this.#groups.set(id, group);
    group.byEntity.set(entity, tasks);
    group.count += tasks.length;
  }

  #remove(name: EntityName): void {
    this.fillingRooms.delete(name);
    this.#expiries.delete(name);
    for (const [id, group] of this.#groups) {
      group.count -= group.byEntity.get(name)?.length ?? 0;
      group.byEntity.delete(name);
      if (group.count === 0) this.#groups.delete(id);
    }
  }

  /** Runs work to its end, and pauses where it yields once a slice of time is used up. */
  #inSlices(work: Iterator<undefined>): Promise<void> {
    const { scheduler, platform, defects } = this.#runtime;
    return new Promise((resolve) => {
      const slice = (): void => {
        const pauseAt = platform.clock.now() + sliceMs;
        defects.run(() => {
          while (platform.clock.now() < pauseAt && work.next().done !== true);
        });
        if (platform.clock.now() < pauseAt) resolve();
        else scheduler.after(0, slice);
      };
      slice();
    });
  }
}
