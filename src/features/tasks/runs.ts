/**
 * Manages the tasks running on this node, and sends their heartbeats. This includes tasks whose key
 * now has another node as its primary.
 */
import type { TaskPort } from "../../definition/task-port.ts";
import { LatticeError } from "../../model/error.ts";
import {
  splitEntityName,
  type EntityName,
  type NodeId,
  type PartitionId,
} from "../../model/ids.ts";
import { sharesWithinKeys } from "../../model/memory-shares.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { codeOf } from "./context.ts";
import {
  heartbeatMs,
  heartbeatOperation,
  primaryOf,
  requestTimeoutMs,
  type RunName,
} from "./messages.ts";
import { Run } from "./run.ts";
import { StepPlaces } from "./step-places.ts";
import { execute } from "./steps.ts";
import { StoredTask, taskRecordsOf } from "./stored-task.ts";

/** How many runs that only wait a node keeps in memory. Beyond that, the oldest is suspended. */
export const idleRunsMax = 1_024;

/**
 * Returns the name that identifies a task's code to the watchdog, which detects code that blocks
 * the event loop. The name covers the task's steps and the code between them.
 */
export function taskSite(entity: string, task: string): CodeSite {
  return { entity, operation: `[task ${task}]` };
}

export class Runs {
  readonly #runtime: Runtime;
  /** The task runs on this node, by claim id. */
  readonly #runs = new Map<string, Run>();
  /** The runs that only wait, the one that has waited longest first, each with the size of its key. */
  readonly #idle = new Map<Run, number>();
  #idleBytes = 0;
  readonly #idleByEntity = new Map<EntityName, Set<Run>>();
  readonly #places: StepPlaces;
  #isLeaving = false;
  /** Sends the next heartbeats. It is set only while there are runs. */
  #beatTimer: Timer | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#places = new StepPlaces(runtime.scheduler);
  }

  /** Whether any run does more than wait. */
  get isWorking(): boolean {
    return this.#runs.size > this.#idle.size || this.isBusy;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether any running task is sending a progress report to its primary, or is about to. */
  get isBusy(): boolean {
    return [...this.#runs.values()].some((run) => run.isReporting);
  }

  has(claim: string): boolean {
    return this.#runs.has(claim);
  }

  /**
   * Prepares to run a task by reading its records as they are when it is claimed.
   * @returns a function that starts the run; call it once the claim is committed
   */
  prepare(name: RunName, task: StoredTask): () => void {
    const registered = this.#runtime.registry.find(splitEntityName(name.entity).functionName);
    const { start } = task;
    const code = codeOf(registered, start.name);
    if (code === undefined) throw new LatticeError("unavailable", "the code has been replaced");
    const [records, notes] = [task.list("step"), task.notes([...task.list("note").keys()])];
    const excused = task.get("excused");
    const port: TaskPort = {
      takePlace: (limits, isRetry) => this.#places.take(limits, name.entity, isRetry),
      takePlaceIn: (group) => this.#places.takeIn(group, name.entity),
    };
    const isOftenLost = (task.get("claim")?.lostCount ?? 0) > 0;
    return () => {
      const run: Run = new Run(this.#runtime, name, notes, {
        idleChanged: (isIdle) => (isIdle ? this.#addIdle(run) : this.#deleteIdle(run)),
        dropped: () => this.#delete(run),
      });
      this.#runs.set(name.claim, run);
      this.#beatLater();
      if (this.#isLeaving) run.leave();
      // Suspending resets the count of lost claims, so a task that waits is not blamed for crashes.
      if (isOftenLost) run.evict();
      registered.userCode.watch({ ...taskSite(name.entity, start.name), lifetime: run }, () =>
        execute(this.#runtime, run, { registered, code, start, records, excused }, port),
      );
    };
  }

  /**
   * Makes a running task report to the primary, so that it learns whether its claim is still valid.
   * Returns whether this node has the run.
   */
  nudge(claim: string): boolean {
    void this.#runs.get(claim)?.flush();
    return this.has(claim);
  }

  /** Passes an entity's committed notifications to the idle runs that wait for them. */
  entityChanged(entity: EntityName): void {
    if (this.#idle.size === 0) return;
    for (const run of this.#idleByEntity.get(entity) ?? []) this.#wakeIfNotified(run);
  }

  /** Makes the idle runs of a partition that this node no longer leads move to its new primary. */
  partitionEnded(partition: PartitionId): void {
    for (const [entity, runs] of this.#idleByEntity) {
      if (this.#runtime.partitions.partitionOf(entity) !== partition) continue;
      for (const run of runs) run.leave();
    }
  }

  /** Suspends each run at its current or next wait, so that it continues with the new code. */
  codeReplaced(): void {
    for (const run of this.#runs.values()) run.evict();
  }

  leave(): void {
    this.#isLeaving = true;
    for (const run of this.#runs.values()) run.leave();
  }

  stop(): void {
    this.#isLeaving = true;
    for (const run of this.#runs.values()) run.drop();
  }

  #delete(run: Run): void {
    const { claim } = run.name;
    if (this.#runs.get(claim) === run) this.#runs.delete(claim);
    if (this.#runs.size > 0) return;
    this.#beatTimer?.cancel();
    this.#beatTimer = undefined;
  }

  #addIdle(run: Run): void {
    const { entity } = run.name;
    const { partitions, platform } = this.#runtime;
    const ofEntity = this.#idleByEntity.get(entity) ?? new Set<Run>();
    const key = partitions.replica(partitions.partitionOf(entity))?.awakeEntity(entity);
    // The runs of one key share it, and a table takes no more memory awake than packed.
    const bytes = key === undefined || ofEntity.size > 0 ? 0 : key.byteSize - key.tableBytes;
    this.#idle.set(run, bytes);
    this.#idleBytes += bytes;
    this.#idleByEntity.set(entity, ofEntity.add(run));
    this.#wakeIfNotified(run);
    const bytesMax = sharesWithinKeys.waitingTasks * platform.heapBytesMax;
    for (const oldest of this.#idle.keys()) {
      if (this.#idle.size <= idleRunsMax && this.#idleBytes <= bytesMax) break;
      oldest.evict();
    }
  }

  #deleteIdle(run: Run): void {
    const ofEntity = this.#idleByEntity.get(run.name.entity)!;
    this.#idleBytes -= this.#idle.get(run) ?? 0;
    this.#idle.delete(run);
    ofEntity.delete(run);
    if (ofEntity.size === 0) this.#idleByEntity.delete(run.name.entity);
  }

  #wakeIfNotified(run: Run): void {
    const { partitions, clusterNow } = this.#runtime;
    const { entity: name, token } = run.name;
    const entity = partitions.replica(partitions.partitionOf(name))?.glance(name);
    const task = StoredTask.find(taskRecordsOf(entity, clusterNow()), token);
    if (task?.hasNote(run.awaited) === true) void run.flush();
  }

  #beatLater(): void {
    this.#beatTimer ??= this.#runtime.scheduler.after(heartbeatMs, () => {
      this.#beatTimer = undefined;
      this.#beatLater();
      const byPrimary = new Map<NodeId, Run[]>();
      for (const run of this.#runs.values()) {
        const primary = primaryOf(this.#runtime, run.name.entity);
        if (byPrimary.get(primary)?.push(run) === undefined) byPrimary.set(primary, [run]);
      }
      for (const [primary, runs] of byPrimary) void this.#beat(primary, runs);
    });
  }

  async #beat(primary: NodeId, runs: readonly Run[]): Promise<void> {
    const beats = runs.map(({ name, awaited }) => ({ ...name, awaited }));
    const news = await this.#runtime.requests
      .ask(primary, heartbeatOperation, beats, { timeoutMs: requestTimeoutMs })
      .catch(() => []);
    for (const [index, hasNews] of news.entries()) if (hasNews) void runs[index]!.flush();
  }
}
