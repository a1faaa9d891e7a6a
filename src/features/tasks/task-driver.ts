/**
 * Drives the tasks of the entities that this node leads: claims those that are due, replaces runs
 * that stop sending heartbeats, and ends tasks. It acts only on committed task records, so a new
 * primary can continue from them.
 */
import type { TaskError } from "../../definition/task-view.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { isFinal, retryDelayMs } from "../../runtime/outbox/redelivery.ts";
import { notQueued } from "../../runtime/scheduler/due-queue.ts";
import { PacedScan } from "../../runtime/scheduler/paced-scan.ts";
import type { Job } from "../../runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import type { TaskRecords } from "../../state/envelope/task-records.ts";
import { ClaimWatch } from "./claim-watch.ts";
import { canCall, codeOf } from "./context.ts";
import { awaitsOnExpire } from "./expired-tasks.ts";
import { onEndFailure, type KeptError } from "./handler-errors.ts";
import { lossesAfter, lostClaimsMax } from "./lost-claims.ts";
import { reportLostTasks, seenTasksOf, type SeenTask } from "./lost-tasks.ts";
import {
  heartbeatMs,
  type HandlerCall,
  type Heartbeat,
  type Notes,
  type Report,
} from "./messages.ts";
import { missingCodeError, noteObstacle, stuckReason } from "./obstacles.ts";
import { mayRetireAtOnce, retire } from "./retry.ts";
import { taskSite, type Runs } from "./runs.ts";
import { errorOf } from "./step-errors.ts";
import { taskRecordsOf, StoredTask, type Outcome } from "./stored-task.ts";
import { readingPace } from "./takeover-scan.ts";
import { recordedStepOf, type TaskTroubles } from "./task-troubles.ts";
import { endOf, type TaskTurns } from "./task-turns.ts";

/** How many claims, calls and ends of tasks a node has under way, not counting stalled ones. */
const actionsMax = 256;

/**
 * An entity with tasks. It doubles as its scheduler job, to save memory when many tasks sleep. It
 * must not refer to the entity's records, or packing the entity would not free them.
 */
class EntityWithTasks implements Job {
  readonly name: EntityName;
  readonly #reconcile: (led: EntityWithTasks) => void;
  dueAt = Infinity;
  wakeAt = Infinity;
  queueIndex: number = notQueued;
  /** The number of consecutive failed claims, calls and ends of tasks, which sets the backoff. */
  failureCount = 0;
  hasWarned = false;
  seen: readonly SeenTask[] = [];
  /** The tokens of the tasks that were removed with their end, and so are never seen ending. */
  retired: Set<string> | undefined = undefined;

  constructor(name: EntityName, look: (led: EntityWithTasks) => void) {
    this.name = name;
    this.#reconcile = look;
  }

  run(): void {
    this.#reconcile(this);
  }
}

/** What a run has found missing in this node's code: a handler that it calls, or a recorded step. */
interface Missing {
  /** Such as "the handler order.book". */
  readonly lacks: string;
  /** Whether a replay has missed something too, so that only new code can help. */
  readonly isRepeated: boolean;
}

export class TaskDriver {
  readonly #runtime: Runtime;
  readonly #turns: TaskTurns;
  readonly #runs: Runs;
  readonly #troubles: TaskTroubles;
  /** What runs have missed since the code last changed, by entity and task token. */
  readonly #missed = new Map<EntityWithTasks, Map<string, Missing>>();
  readonly #led = new Map<EntityName, EntityWithTasks>();
  readonly #byPartition = new LedKeys<EntityWithTasks>();
  readonly #claims: ClaimWatch<EntityWithTasks>;
  /**
   * The tasks that are being claimed or ended. Each entry combines the entity's name and the task's
   * token.
   */
  readonly #busy = new Set<string>();
  readonly #actions: WorkQueue<() => Promise<void>>;
  /** The `task.call`s that are queued or running, by claim id and step name. */
  readonly #calls = new Map<string, Promise<Outcome | null>>();
  /** The packed entities that are due for a check, which has to decode them. */
  readonly #packed: PacedScan<EntityWithTasks>;

  constructor(runtime: Runtime, turns: TaskTurns, runs: Runs, troubles: TaskTroubles) {
    this.#runtime = runtime;
    this.#turns = turns;
    this.#runs = runs;
    this.#troubles = troubles;
    this.#claims = new ClaimWatch(runtime, runs, (led) => this.#lookSoon(led));
    this.#actions = new WorkQueue(runtime.scheduler, actionsMax, (action, ended) => {
      void action().then(ended);
    });
    this.#packed = new PacedScan(runtime.scheduler, readingPace, (led) => this.#check(led));
  }

  /** The number of entities with tasks that this node leads. */
  get count(): number {
    return this.#led.size;
  }

  /** Whether a task is about to be claimed or ended. This scans all entities with tasks. */
  get isBusy(): boolean {
    const now = this.#runtime.clusterNow();
    return (
      this.#busy.size > 0 ||
      !this.#packed.isIdle ||
      [...this.#led.values()].some(({ dueAt }) => dueAt <= now) ||
      this.#claims.isAnyUnheard
    );
  }

  /**
   * Whether an entity's only task still runs as it did at the last check, so that a commit needs no
   * new one. Several tasks are always checked, since their commits share a check.
   */
  hasOnlyProgressed(entity: Entity): boolean {
    const led = entity.hasTasks ? this.#led.get(entity.name) : undefined;
    if (led?.seen.length !== 1 || led.dueAt < Infinity) return false;
    const { token, expireAt } = led.seen[0]!;
    const taskRecords = taskRecordsOf(entity, this.#runtime.clusterNow());
    const task = StoredTask.find(taskRecords, token);
    if (task === undefined || taskRecords.tokens().length > 1) return false;
    return expireAt === entity.expireAt && this.#runsUnhindered(led, task);
  }

  #runsUnhindered(led: EntityWithTasks, task: StoredTask): boolean {
    const claim = task.get("claim");
    if (claim === undefined || task.isEnding || task.get("obstacle") !== undefined) return false;
    return this.#claims.has(led, claim.id);
  }

  /** Schedules a check of an entity's tasks after a commit. */
  entityChanged(partition: PartitionId, entity: Entity): void {
    const { name, hasTasks } = entity;
    if ((!hasTasks && this.#led.size === 0) || this.#runtime.isHeld()) return;
    this.#lookSoon(hasTasks ? this.#lead(partition, name) : this.#led.get(name));
  }

  /** Checks the tasks of an inherited entity at once, so that it need not be read again. */
  entityFound(partition: PartitionId, entity: Entity): void {
    if (entity.hasTasks && !this.#runtime.isHeld())
      this.#reconcile(this.#lead(partition, entity.name), entity);
  }

  #lead(partition: PartitionId, name: EntityName): EntityWithTasks {
    let led = this.#led.get(name);
    if (led === undefined) {
      this.#led.set(name, (led = new EntityWithTasks(name, this.#look)));
      this.#byPartition.set(partition, name, led);
    }
    return led;
  }

  /**
   * Stops driving the tasks of a partition that this node no longer leads. Their runs continue, and
   * report to the new primary.
   */
  partitionEnded(partition: PartitionId): void {
    for (const led of this.#byPartition.take(partition)) this.#forget(led);
  }

  /** Returns the error that keeps a task from going on, if it is stuck. */
  whyStuck(entity: EntityName, task: StoredTask): TaskError | undefined {
    const led = this.#led.get(entity);
    const lacks = led && this.#missingCode(led, task);
    if (lacks !== undefined) return errorOfMissing(task, lacks);
    return stuckReason(task) === undefined ? undefined : task.obstacle?.error;
  }

  /**
   * Checks all tasks against new code at once, because `deploy` reports how many lack theirs. Those
   * whose runs have missed something try again. Returns the entities that may be affected. A packed
   * one is affected only if it lacks code, before or after.
   */
  codeReplaced(): EntityName[] {
    const affected: EntityName[] = [];
    for (const led of this.#led.values()) {
      if (this.#isPacked(led.name)) {
        const missing = led.seen.flatMap(({ name }) => this.#missingTask(led, name) ?? []);
        if (missing.length === 0 && !this.#troubles.lacksCode(led.name)) continue;
        this.#troubles.setMissing(led.name, missing);
      }
      this.#lookSoon(led);
      affected.push(led.name);
    }
    this.#missed.clear();
    return affected;
  }

  /**
   * Records that runs are alive, and returns for each whether it has a notification or has lost its
   * claim.
   */
  heard(heartbeats: readonly Heartbeat[]): boolean[] {
    return heartbeats.map((heartbeat) => {
      const led = this.#led.get(heartbeat.entity);
      if (led !== undefined) this.#claims.heard(led, heartbeat.claim);
      const task = StoredTask.find(this.#taskRecordsOf(heartbeat.entity), heartbeat.token);
      return task?.isClaimedBy(heartbeat.claim) !== true || task.hasNote(heartbeat.awaited);
    });
  }

  /** Records a run's report. If that leaves nothing to do for the task, the same commit removes it. */
  report(report: Report): Promise<Notes | null> {
    return this.#turns.report(report, this.#afterRun);
  }

  readonly #afterRun = (task: StoredTask, draft: Draft): void => {
    const led = this.#led.get(draft.entity.name);
    if (led === undefined) return;
    // The names of steps may hold data, which not every reader of the status may see.
    if (task.obstacle?.hasSkipped === true) this.#noteMissed(led, task, stepOf(led, task));
    if (!mayRetireAtOnce(task)) return;
    this.#runtime.buggify.onUnstoredEnd?.(task.token, endOf(task));
    retire(this.#runtime, draft, task);
    (led.retired ??= new Set()).add(task.token);
    this.#missed.get(led)?.delete(task.token);
  };

  /**
   * Queues the handler of a `task.call`, so that calls that hang cannot fill the node. A repeated
   * request joins the one that is under way.
   */
  call(call: HandlerCall): Promise<Outcome | null> {
    const id = `${call.claim} ${call.name}`;
    const known = this.#calls.get(id);
    if (known !== undefined) return known;
    const led = this.#led.get(call.entity) ?? { failureCount: 0 };
    const outcome = new Promise<Outcome | null>((resolve) => {
      const attempt = async (): Promise<void> => {
        const isThere = canCall(this.#runtime, call.entity, call.handler);
        const made = isThere ? this.#turns.call(call) : this.#releaseClaim(call);
        resolve(made);
        led.failureCount = await made.then(
          () => 0,
          () => led.failureCount + 1,
        );
        this.#calls.delete(id);
      };
      this.#actions.add(attempt, call.entity, led.failureCount > 0);
    });
    this.#calls.set(id, outcome);
    this.#actions.run();
    return outcome;
  }

  /**
   * Ends a run that has called a missing handler, so that the task is replayed with this node's
   * code. While a step is running, the run is told to ask again, or that step would be repeated.
   */
  async #releaseClaim({ entity, token, claim, name, handler }: HandlerCall): Promise<null> {
    const isReleased = await this.#turns.change(entity, token, (task) => {
      if (task?.isClaimedBy(claim) !== true) return true;
      const led = this.#led.get(entity);
      const isInStep = [...task.list("step").values()].some(({ state }) => state === "running");
      if (led === undefined || canCall(this.#runtime, entity, handler)) return false;
      const lacks = `the handler ${splitEntityName(entity).functionName}.${handler}`;
      noteObstacle(task, missingCodeError(lacks), name);
      if (isInStep) return false;
      this.#noteMissed(led, task, lacks);
      task.set("claim", undefined);
      return true;
    });
    if (!isReleased) throw new LatticeError("unavailable", `${handler} has not run`);
    return null;
  }

  #noteMissed(led: EntityWithTasks, { token }: StoredTask, lacks: string): void {
    const missed = this.#missed.get(led) ?? new Map<string, Missing>();
    this.#missed.set(led, missed.set(token, { lacks, isRepeated: missed.has(token) }));
  }

  #entityOf(name: EntityName): Entity | undefined {
    const { partitions } = this.#runtime;
    return partitions.replica(partitions.partitionOf(name))?.glance(name);
  }

  #isPacked(name: EntityName): boolean {
    const { partitions } = this.#runtime;
    return partitions.replica(partitions.partitionOf(name))?.awakeEntity(name) === undefined;
  }

  #taskRecordsOf(name: EntityName): TaskRecords {
    return taskRecordsOf(this.#entityOf(name), this.#runtime.clusterNow());
  }

  #lookSoon(led: EntityWithTasks | undefined): void {
    if (led === undefined || this.#led.get(led.name) !== led) return;
    this.#runtime.scheduler.at(this.#runtime.clusterNow(), led);
  }

  #forget(led: EntityWithTasks): void {
    this.#runtime.scheduler.cancel(led);
    this.#packed.delete(led);
    this.#led.delete(led.name);
    this.#missed.delete(led);
    this.#troubles.setMissing(led.name, []);
    this.#troubles.setFailing(led.name, []);
    this.#claims.forget(led);
  }

  readonly #look = (led: EntityWithTasks): void => {
    if (this.#isPacked(led.name)) this.#packed.add(led);
    else this.#check(led);
  };

  /** Checks an entity's tasks, and returns the entity's size. */
  #check(led: EntityWithTasks): number {
    let bytes = 0;
    this.#runtime.defects.run(() => {
      const entity = this.#entityOf(led.name);
      bytes = entity?.byteSize ?? 0;
      this.#reconcile(led, entity);
    });
    return bytes;
  }

  #reconcile(led: EntityWithTasks, entity: Entity | undefined): void {
    const { scheduler, partitions, clusterNow } = this.#runtime;
    const taskRecords = taskRecordsOf(entity, clusterNow());
    const tokens = taskRecords.tokens();
    const tasks = StoredTask.all(taskRecords);
    this.#claims.update(led, tasks);
    this.#reportStuck(led, tasks);
    const after = seenTasksOf(entity, tasks, clusterNow());
    reportLostTasks(this.#runtime, this.#troubles, led.name, {
      before: led.seen,
      after,
      retired: led.retired,
    });
    led.seen = after;
    const hasTasks = entity?.hasTasks === true;
    let nextAt = hasTasks ? this.#watchExpiry(led, entity) : Infinity;
    for (const token of tokens) {
      if (this.#busy.has(`${led.name} ${token}`)) continue;
      const task = StoredTask.find(taskRecords, token);
      if (task === undefined) this.#act(led, token, () => this.#remove(led, token));
      else nextAt = Math.min(nextAt, this.#advance(led, task));
    }
    if (nextAt < Infinity) scheduler.at(nextAt, led);
    if (!hasTasks) {
      this.#forget(led);
      this.#byPartition.delete(partitions.partitionOf(led.name), led.name);
    }
    this.#actions.run();
  }

  /** Ends an entity's tasks once it has expired. Returns the cluster time at which to check again. */
  #watchExpiry(led: EntityWithTasks, entity: Entity): number {
    const { clusterNow, expiryNow } = this.#runtime;
    const { expireAt = Infinity } = entity;
    if (expireAt > clusterNow()) return expireAt;
    if (expireAt > expiryNow()) return clusterNow() + heartbeatMs;
    const isWaiting = awaitsOnExpire(this.#runtime, splitEntityName(led.name).functionName, entity);
    if (!isWaiting && !this.#busy.has(`${led.name} `))
      this.#act(led, "", () => this.#lapse(led, expireAt));
    return Infinity;
  }

  /** Marks an entity as expired, which ends its tasks (`expired-tasks.ts`), unless it was written since. */
  #lapse({ name }: EntityWithTasks, expireAt: number): Promise<void> {
    return this.#turns.change(name, "", (_, draft) => {
      const timer = draft.entity.expiryTimer("");
      if (timer?.at === expireAt) draft.take(timer, expireAt);
      else draft.expiry.takeLapsed(expireAt);
    });
  }

  #reportStuck(led: EntityWithTasks, tasks: readonly StoredTask[]): void {
    const missing: string[] = [];
    const failing: string[] = [];
    for (const task of tasks) {
      const lacks = this.#missingCode(led, task);
      const reason = stuckReason(task);
      if (lacks !== undefined) missing.push(lacks);
      else if (reason) failing.push(reason);
    }
    this.#troubles.setMissing(led.name, missing);
    this.#troubles.setFailing(led.name, failing);
  }

  /**
   * Claims or ends a task if that is due, and returns the cluster time at which to check it again.
   */
  #advance(led: EntityWithTasks, task: StoredTask): number {
    const { clusterNow } = this.#runtime;
    const claim = task.get("claim");
    if (task.isEnding) {
      if (this.#hasCode(led, task)) this.#act(led, task.token, () => this.#end(led, task));
    } else if (claim === undefined && task.dueAt > clusterNow()) {
      return task.dueAt;
    } else if (this.#runtime.registry.userCode.refusal(taskSite(led.name, task.start.name))) {
      if (claim) this.#claims.keep(led, claim.id);
      return clusterNow() + heartbeatMs;
    } else if (claim === undefined || this.#claims.isLost(led, claim.id) || this.#isReady(task)) {
      if (this.#hasCode(led, task) && !this.#runs.isLeaving) this.#queueRun(led, task);
    }
    return Infinity;
  }

  /** Whether a task has a claim of this process whose run has yet to begin. */
  #isReady(task: StoredTask): boolean {
    const { self, boot } = this.#runtime;
    const claim = task.get("claim");
    if (claim?.node !== self || claim.boot !== boot) return false;
    return !this.#runs.has(claim.id) && task.hasUnusedClaim;
  }

  /** Queues a task's next run without holding on to the entity, since very many may be due at once. */
  #queueRun(led: EntityWithTasks, task: StoredTask): void {
    const { token } = task;
    const lost = task.get("claim")?.id;
    if (this.#isReady(task)) this.#act(led, token, () => this.#begin(led, token));
    else this.#act(led, token, () => this.#claim(led, token, lost));
  }

  /** Names the code that a task needs for its next run or for its end, if this node lacks it. */
  #missingCode(led: EntityWithTasks, task: StoredTask): string | undefined {
    const { registry } = this.#runtime;
    const { functionName } = splitEntityName(led.name);
    const { name, onEnd } = task.start;
    if (task.get("cancel") !== undefined) return undefined;
    if (task.isEnding) {
      const isThere = onEnd === "" || registry.hasOperation(functionName, onEnd);
      return isThere ? undefined : `the handler ${functionName}.${onEnd}`;
    }
    const lacks = this.#missingTask(led, name);
    if (lacks !== undefined) return lacks;
    const missed = this.#missed.get(led)?.get(task.token);
    // A forced retry removes the obstacle.
    return missed?.isRepeated === true && task.obstacle !== undefined ? missed.lacks : undefined;
  }

  #missingTask(led: EntityWithTasks, name: string): string | undefined {
    const { registry } = this.#runtime;
    const { functionName } = splitEntityName(led.name);
    const code = registry.has(functionName) ? codeOf(registry.find(functionName), name) : undefined;
    return code === undefined ? `the task ${functionName}.${name}` : undefined;
  }

  /** Whether a task that is due has its code. If not, this records that, and warns once per entity. */
  #hasCode(led: EntityWithTasks, task: StoredTask): boolean {
    const lacks = this.#missingCode(led, task);
    if (lacks === undefined) return true;
    const message = "a task waits for code that this node lacks: deploy it, or cancel the task";
    const fields = { entity: led.name, task: task.start.name, lacks };
    if (!led.hasWarned) this.#runtime.platform.logger.warn(message, fields);
    led.hasWarned = true;
    const error = errorOfMissing(task, lacks);
    const { token } = task;
    if (task.obstacle?.error.message !== error.message)
      this.#act(led, token, () => this.#noteObstacle(led, token, error));
    return false;
  }

  #noteObstacle({ name }: EntityWithTasks, token: string, error: TaskError): Promise<void> {
    return this.#turns.change(name, token, (task) => {
      if (task !== undefined) noteObstacle(task, error);
    });
  }

  /**
   * Queues an action for a task, which has at most one at a time. Afterwards the task's records are
   * checked again, unless the action has just done so.
   */
  #act(led: EntityWithTasks, token: string, action: () => Promise<"checked" | void>): void {
    const { scheduler, platform } = this.#runtime;
    const busy = `${led.name} ${token}`;
    const free = (): void => {
      this.#busy.delete(busy);
      this.#lookSoon(this.#led.get(led.name));
    };
    assert(!this.#busy.has(busy), "a task has one claim or end under way at a time");
    this.#busy.add(busy);
    const attempt = async (): Promise<void> => {
      try {
        if ((await action()) === "checked") this.#busy.delete(busy);
        else free();
        led.failureCount = 0;
      } catch (error) {
        led.failureCount += 1;
        scheduler.after(
          retryDelayMs(led.failureCount, error as LatticeError, platform.random),
          free,
        );
      }
    };
    this.#actions.add(attempt, led.name, led.failureCount > 0);
  }

  /** Starts the run of a task that was claimed in the commit of its start (`first-claims.ts`). */
  async #begin(led: EntityWithTasks, token: string): Promise<"checked" | undefined> {
    // No commit paces these runs, so a burst of them would otherwise block the node.
    await new Promise<void>((resolve) => this.#runtime.scheduler.afterPoll(resolve));
    const { name: entity } = led;
    if (this.#led.get(entity) !== led || this.#runs.isLeaving) return undefined;
    const task = StoredTask.find(this.#taskRecordsOf(entity), token);
    if (task === undefined || !this.#isReady(task)) return undefined;
    this.#runs.prepare({ entity, token, claim: task.get("claim")!.id }, task)();
    return "checked";
  }

  /**
   * Commits a claim on a task, and starts its run on this node.
   * @param lost the id of the claim that is replaced, if any
   */
  async #claim(
    { name: entity }: EntityWithTasks,
    token: string,
    lost: string | undefined,
  ): Promise<void> {
    const { self: node, boot, platform } = this.#runtime;
    const id = platform.ids.unique();
    const start = await this.#turns.change(entity, token, (task) => {
      const before = task?.get("claim");
      if (task === undefined || task.isEnding || before?.id !== lost) return undefined;
      const losses = lossesAfter(before);
      if (losses.lostCount >= lostClaimsMax) {
        const message = `task ${task.start.name}: its node was lost ${losses.lostCount} times in a row before it recorded anything`;
        task.end({ state: "failed", error: { code: "aborted", message }, failure: { steps: [] } });
        return undefined;
      }
      const run = this.#runs.prepare({ entity, token, claim: id }, task);
      task.set("claim", { id, node, boot, reportCount: 0, ...losses });
      task.set("wake", undefined);
      task.set("obstacle", undefined);
      return run;
    });
    start?.();
  }

  async #end(led: EntityWithTasks, task: StoredTask): Promise<void> {
    const end = task.get("end");
    const failure = await this.#runOnEndAndRemove(led, task);
    this.#missed.get(led)?.delete(task.token);
    const error = end?.state === "failed" ? end.error : failure?.error;
    if (error !== undefined) this.#troubles.failed(led.name, task.start.name, error);
  }

  /** Resolves with the failure of `onEnd`, if the task is kept because of it. */
  async #runOnEndAndRemove(led: EntityWithTasks, task: StoredTask): Promise<KeptError | undefined> {
    const { id, name, onEnd } = task.start;
    const end = task.get("end");
    try {
      if (onEnd !== "") {
        await this.#turns.runOnEnd(led.name, task);
        return undefined;
      }
    } catch (error) {
      // A deploy may have removed the handler while its turn was queued.
      if (!isFinal(error as LatticeError) || this.#missingCode(led, task) !== undefined) {
        await this.#noteObstacle(led, task.token, errorOf(error as LatticeError));
        throw error;
      }
      const fields = { entity: led.name, task: name, id, onEnd, error };
      const failure = onEndFailure(this.#runtime, led.name, onEnd, error as LatticeError);
      const fate = failure === undefined ? "ends without it" : "is kept for a retry";
      this.#runtime.platform.logger.error(`onEnd has failed: the task ${fate}`, fields);
      await this.#remove(led, task.token, failure);
      return failure;
    }
    await this.#remove(led, task.token);
    if (end?.state !== "failed") return undefined;
    const fields = { entity: led.name, task: name, id, error: end.error };
    this.#runtime.platform.logger.warn("a task without onEnd has failed", fields);
    return undefined;
  }

  #remove({ name }: EntityWithTasks, token: string, ofOnEnd?: KeptError): Promise<void> {
    return this.#turns.change(name, token, (task, draft) => {
      if (task === undefined) draft.taskRecords.remove(token);
      else if (task.isEnding) retire(this.#runtime, draft, task, ofOnEnd);
    });
  }
}

function stepOf({ name }: EntityWithTasks, { start }: StoredTask): string {
  return `${recordedStepOf}the task ${splitEntityName(name).functionName}.${start.name}`;
}

/** The error of a task that waits for code. That of a skipped record names the steps. */
function errorOfMissing({ obstacle }: StoredTask, lacks: string): TaskError {
  return obstacle?.hasSkipped === true ? obstacle.error : missingCodeError(lacks);
}
