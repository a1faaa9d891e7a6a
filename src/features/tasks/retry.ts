/** Moves a task that has failed to its entity's failed tasks, and back when it is retried. */
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { intervention } from "../../runtime/calls/interventions.ts";
import {
  nameOfTrigger,
  recordAlias,
  workUnder,
  type Work,
  type WorkName,
} from "../../runtime/context/work.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { FailedTasks, packRecords, recordsOf, type FailedTask } from "./failed-tasks.ts";
import { countOutcomes, skipWarning } from "./failure-trace.ts";
import { keptError, type KeptError } from "./handler-errors.ts";
import { identityOfEnd } from "./identities.ts";
import {
  decoded,
  forgottenMax,
  hasRoom,
  isHalfDone,
  isOutcome,
  StoredTask,
  type Failure,
  type Outcome,
  type StepRecord,
} from "./stored-task.ts";

/** The operation that retries a failed task. It takes the token, and returns a `Resolution`. */
export const retryTaskOperation = "(retry-task)";
/** The operation that retries a failed task in spite of its warning. */
export const forceRetryTaskOperation = "(force-retry-task)";
/** The operation that lets a stuck task skip records. It takes the token, and returns a `Resolution`. */
export const forceStuckTaskOperation = "(force-stuck-task)";
/** The operation that deletes a failed task. It takes the token, and returns a `Resolution`. */
export const discardTaskOperation = "(discard-task)";

/**
 * The result of a retry or a discard. Only `done` has changed anything. `full` means that the key
 * has no room for another task until some have ended.
 */
export type Resolution = "done" | "gone" | "needs-force" | "id-in-use" | "full";

export function failedTaskOperations(runtime: Runtime): Record<string, TurnOperation> {
  const operation = (resolve: (draft: Draft, task: FailedTask) => Resolution): TurnOperation =>
    intervention(
      draftOperation(runtime.registry, (draft, turn) => {
        const task = changeableFailedTasks(turn).find(decoded(turn.request.input) as string);
        if (task === undefined) return "gone";
        const resolution = resolve(draft, task);
        const { ttlMs } = turn.operation.function.settings;
        // The retry gives an expired key a new life.
        if (resolution === "done" && draft.hasExpired && ttlMs !== undefined)
          draft.expiry.set(Math.ceil(runtime.clusterNow() + ttlMs));
        return resolution;
      }),
    );
  return {
    [retryTaskOperation]: operation((draft, task) =>
      retry(runtime, draft, task, { force: false, now: runtime.clusterNow() }),
    ),
    [forceRetryTaskOperation]: operation((draft, task) =>
      retry(runtime, draft, task, { force: true, now: runtime.clusterNow() }),
    ),
    [discardTaskOperation]: operation((draft, task) => {
      new FailedTasks(draft.failedTaskRecords).remove(task);
      return "done";
    }),
    [forceStuckTaskOperation]: intervention(
      draftOperation(runtime.registry, (draft, turn): Resolution => {
        const task = StoredTask.find(draft.taskRecords, decoded(turn.request.input) as string);
        return task !== undefined && forceStuck(turn, task) ? "done" : "gone";
      }),
    ),
  };
}

/**
 * Lets a task go on that is stuck because its code has skipped a record. Returns whether it was.
 * @throws LatticeError `unavailable` without a majority
 */
export function forceStuck(turn: Turn, task: StoredTask): boolean {
  if (task.obstacle?.hasSkipped !== true) return false;
  checkMajority(turn);
  task.set("obstacle", undefined);
  task.set("excused", "all");
  return true;
}

/**
 * Opens a turn's failed tasks for a retry or a discard.
 * @throws LatticeError `unavailable` without a majority, or both sides of a split could retry a task
 */
export function changeableFailedTasks(turn: Turn): FailedTasks {
  checkMajority(turn);
  return new FailedTasks(turn.draft!.failedTaskRecords);
}

function checkMajority(turn: Turn): void {
  if (!turn.draft!.isFork) return;
  const message = `${turn.name}: retrying or discarding a task needs a majority of the key's copies`;
  throw turn.passOnRefusedWrite(new LatticeError("unavailable", message));
}

/**
 * Removes a task's records. The task is kept for a retry if it has failed.
 * @param ofOnEnd `handled` in the commit of its `onEnd`, or the error of its `onEnd`, which makes any
 *   task a failed one
 */
export function retire(
  { clusterNow }: Runtime,
  draft: Draft,
  task: StoredTask,
  ofOnEnd?: KeptError | "handled",
): void {
  const isHandled = ofOnEnd === "handled";
  const reason = reasonToKeep(task, isHandled ? undefined : ofOnEnd);
  if (reason !== undefined && !draft.isFork) {
    const { token, start } = task;
    const failed: FailedTask = {
      token,
      id: start.id,
      name: start.name,
      startedAt: start.at,
      failedAt: Math.floor(clusterNow()),
      retryCount: start.retryCount ?? 0,
      records: packRecords(task.taskRecords, token),
      ...reason,
      ...(isHandled && { isHandled }),
    };
    // Both sides of a network split may have started a task with this id.
    const hasTwin = withId(draft, start.id).some(
      (other) => other.token !== token && other.get("superseded") === undefined,
    );
    const isSuperseded = hasTwin || task.get("superseded") === true;
    new FailedTasks(draft.failedTaskRecords).add(failed, isSuperseded);
  }
  task.remove();
}

/**
 * Whether the commit that ends a task may also remove it, because nothing has to follow. A failure
 * is counted once it is committed.
 */
export function mayRetireAtOnce(task: StoredTask): boolean {
  return task.start.onEnd === "" && task.get("end")?.state === "done";
}

function nameOfEnd({ entity }: Draft, task: Pick<StoredTask, "token" | "start">): WorkName {
  return nameOfTrigger(entity.name, { identity: identityOfEnd(task) });
}

/** Returns the work that the retry of a failed `onEnd` continues. */
function workOfEnd(draft: Draft, task: StoredTask, { error }: FailedTask): Work {
  const work = workUnder(nameOfEnd(draft, task), draft.entity);
  const isForced = isOfEarlierRun(error) || work.isForced;
  return { ...work, origin: work.origin ?? identityOfEnd(task), isForced };
}

function reasonToKeep(
  task: StoredTask,
  ofOnEnd: KeptError | undefined,
): (KeptError & Pick<FailedTask, "step" | "warning" | "endedAs">) | undefined {
  const end = task.get("end");
  if (end?.state !== "failed") return ofOnEnd && { ...ofOnEnd, endedAs: end?.state ?? "cancelled" };
  const [step] = failureOf(task).steps;
  const warning = warningOf(task, end.failure);
  return {
    ...keptError(end.error, step === undefined ? undefined : task.get(`step:${step}`), ofOnEnd),
    ...(step !== undefined && { step }),
    ...(warning !== undefined && { warning }),
  };
}

/** Says where a task has failed. A run in format 9 has not recorded that, so its error must tell. */
function failureOf(task: StoredTask): Failure {
  const { failure, error } = task.get("end") as Extract<Outcome, { state: "failed" }>;
  if (failure !== undefined) return failure;
  const sources = [...task.list("step")].filter(
    ([, record]) => record.state === "failed" && error.message.includes(record.error.message),
  );
  return { steps: sources.map(([name]) => name) };
}

/** Says why a retry could do harm, if it could. */
function warningOf(task: StoredTask, failure: Failure | undefined): string | undefined {
  if (failure === undefined) {
    if (task.list("step").size === 0) return undefined;
    return "what followed its failure was not recorded, and may have been an undo";
  }
  const { steps, undo, caught, skipped } = failure;
  if (failure.isOfExpiry) return "its key has expired, so a retry goes on without that state";
  if (skipped !== undefined) return skipWarning(skipped);
  if (caught !== undefined && (isStalled(task) || task.start.outcomeCount === null))
    return `it may have undone its work after the step ${caught[0]!} failed, which a forced retry may run again`;
  if (undo !== undefined)
    return `the step ${undo} may have undone earlier steps, which a retry does not repeat`;
  const unsure = steps.find((name) => {
    const record = task.get(`step:${name}`);
    if (record?.state !== "failed") return false;
    return record.hadEffect === true || record.error.code === "indeterminate";
  });
  return unsure && `the step ${unsure} may have taken effect, and would run again`;
}

/** Notes that a task is about to run under `id`, so that failed ones with that id need force. */
export function supersede(draft: Draft, id: string): void {
  new FailedTasks(draft.failedTaskRecords).supersede(id);
  for (const task of withId(draft, id))
    if (task.get("end")?.state === "failed") task.set("superseded", true);
}

interface RetryOptions {
  readonly force: boolean;
  /** The cluster's time. */
  readonly now: number;
  /** What the same turn has already added to the task records. */
  readonly reservedBytes?: number;
  /** The cluster time before which the task does not run again. */
  readonly notBefore?: number;
}

/** Makes a failed task pending again. It keeps its token, and so its idempotency keys. */
export function retry(
  services: Runtime,
  draft: Draft,
  failed: FailedTask,
  { force, now, reservedBytes = 0, notBefore = now }: RetryOptions,
): Resolution {
  const { taskRecords, entity } = draft;
  const failedTasks = new FailedTasks(draft.failedTaskRecords);
  if (withId(draft, failed.id).length > 0) return "id-in-use";
  if (!force && failedTasks.viewOf(failed).warning !== undefined) return "needs-force";
  const { length } = StoredTask.all(taskRecords);
  if (
    length >= limits.tasksMax ||
    (length > 0 && !hasRoom(entity, reservedBytes + failed.records.length))
  )
    return "full";
  failedTasks.remove(failed);
  const task = recordsOf(failed, taskRecords);
  if (failed.endedAs === undefined) {
    failedTasks.supersede(failed.id);
    resume(task, failed, { force, now: Math.max(now, notBefore) });
    if (notBefore > now) task.set("wake", { at: notBefore, awaited: [] });
  } else {
    // The task still has its end, so the driver runs only `onEnd`.
    task.set("obstacle", undefined);
    const start = { ...task.start, retryCount: failed.retryCount + 1 };
    const next = nameOfEnd(draft, { token: task.token, start });
    recordAlias(draft, services, next, workOfEnd(draft, task, failed));
    task.set("start", start);
  }
  return "done";
}

/** Removes a task's failure from its records, so that its next run goes on from there. */
function resume(task: StoredTask, failed: FailedTask, { force, now }: RetryOptions): void {
  // A retry that lost its nodes before it got anywhere has yet to make its check.
  const unchecked = isStalled(task) ? task.start.mustReach : null;
  const { steps, mustReach = unchecked ?? null, forgotten } = failureOf(task);
  resetSteps(task, new Set(steps));
  postponeWaits(task, Math.max(0, Math.floor(now) - failed.failedAt));
  for (const entry of ["end", "cancel", "wake", "full", "obstacle", "superseded"] as const)
    task.set(entry, undefined);
  if (force) task.set("excused", "all");
  task.set("start", {
    ...task.start,
    retryCount: failed.retryCount + 1,
    isForced: force,
    mustReach,
    outcomeCount: countOutcomes(task.list("step")),
    ...(forgotten && {
      forgotten: [...new Set([...forgotten, ...(task.start.forgotten ?? [])])].slice(
        0,
        forgottenMax,
      ),
    }),
  });
}

/**
 * Records the end of a run. If a forced retry fails without progress, the task's error stems from a
 * recorded failure, so the task gets one more run without that record. Removing it any earlier would
 * repeat a step whose failure the task has dealt with, for example by paying in another way.
 */
export function endOrRewind(task: StoredTask, outcome: Outcome): void {
  const failure = outcome.state === "failed" ? outcome.failure : undefined;
  const suspects = failure?.steps.length === 0 ? failure.caught : failure?.steps;
  if (suspects === undefined || task.start.isForced !== true || !isStalled(task))
    return task.end(outcome);
  resetSteps(task, new Set(suspects));
  task.set("excused", "all");
  task.set("start", { ...task.start, outcomeCount: null });
  task.set("claim", undefined);
}

/** Whether a task was retried, and has recorded no outcome since. */
function isStalled(task: StoredTask): boolean {
  return countOutcomes(task.list("step")) === task.start.outcomeCount;
}

function resetSteps(task: StoredTask, failed: ReadonlySet<string>): void {
  for (const [name, record] of task.list("step")) {
    if (failed.has(name)) noteRetry(task, name, record);
    if (failed.has(name) || record.state === "retrying") task.set(`step:${name}`, undefined);
    // An interrupted attempt counts, as after a crash, so that `attempts: 1` still means at most once.
    else if (record.state === "running") task.set(`step:${name}`, { ...record, attempt: 1 });
  }
}

/** Keeps what the next run of a call must know of its failure. A call that is half done gets here only by force. */
function noteRetry(task: StoredTask, name: string, record: StepRecord): void {
  const isRefusal = record.state === "failed" && record.isRefusal === true;
  if (!isRefusal && !isHalfDone(record)) return;
  const { refusalCount = 0, isForced = false } = task.get(`retried:${name}`) ?? {};
  task.set(`retried:${name}`, {
    refusalCount: refusalCount + (isRefusal ? 1 : 0),
    isForced: isForced || isHalfDone(record),
  });
}

/** Gives sleeps and timeouts the time that they had left, or they would win every race at once. */
function postponeWaits(task: StoredTask, ms: number): void {
  for (const [name, record] of task.list("step")) {
    if (isOutcome(record) || record.until === undefined || record.isDate) continue;
    task.set(`step:${name}`, { ...record, until: record.until + ms });
  }
}

function withId({ taskRecords }: Draft, id: string): StoredTask[] {
  return StoredTask.all(taskRecords).filter(({ start }) => start.id === id);
}
