/** Moves a task that has failed to its entity's failed tasks, and back when it is retried. */
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { intervention } from "../../runtime/calls/interventions.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { FailedTasks, packRecords, recordsOf, type FailedTask } from "./failed-tasks.ts";
import { decoded, hasRoom, StoredTask, type Failure } from "./stored-task.ts";

/** The operation that retries a failed task. It takes the token, and returns a `Resolution`. */
export const retryTaskOperation = "(retry-task)";
/** The operation that retries a failed task in spite of its warning. */
export const forceRetryTaskOperation = "(force-retry-task)";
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
        if (task === undefined || draft.entity.hasExpired(runtime.clusterNow())) return "gone";
        return resolve(draft, task);
      }),
    );
  return {
    [retryTaskOperation]: operation((draft, task) => retry(draft, task, { force: false })),
    [forceRetryTaskOperation]: operation((draft, task) => retry(draft, task, { force: true })),
    [discardTaskOperation]: operation((draft, task) => {
      new FailedTasks(draft.failedTaskRecords).remove(task);
      return "done";
    }),
  };
}

/**
 * Opens a turn's failed tasks for a retry or a discard.
 * @throws LatticeError `unavailable` without a majority, or both sides of a split could retry a task
 */
export function changeableFailedTasks(turn: Turn): FailedTasks {
  const draft = turn.draft!;
  if (!draft.isFork) return new FailedTasks(draft.failedTaskRecords);
  const message = `${turn.name}: retrying or discarding a task needs a majority of the key's copies`;
  throw turn.passOnRefusedWrite(new LatticeError("unavailable", message));
}

/** Removes a task's records. From format 10 on, a task that has failed is kept for a retry. */
export function retire({ format, clusterNow }: Runtime, draft: Draft, task: StoredTask): void {
  const end = task.get("end");
  if (end?.state === "failed" && format.current >= 10 && !draft.isFork) {
    format.require(10, "keeping a failed task");
    const { token, start } = task;
    const step = end.failure?.steps[0];
    const warning = end.failure && warningOf(task, end.failure);
    const failed: FailedTask = {
      token,
      id: start.id,
      name: start.name,
      startedAt: start.at,
      failedAt: Math.floor(clusterNow()),
      error: { code: end.error.code, message: end.error.message },
      retryCount: start.retryCount ?? 0,
      records: packRecords(draft.taskRecords, token),
      ...(step !== undefined && { step }),
      ...(warning !== undefined && { warning }),
    };
    // Both sides of a network split may have started a task with this id.
    const hasTwin = withId(draft, start.id).some(
      (other) => other.token !== token && other.get("superseded") === undefined,
    );
    const isSuperseded = hasTwin || task.get("superseded") === true;
    new FailedTasks(draft.failedTaskRecords).add(failed, isSuperseded, clusterNow());
  }
  task.remove();
}

/** Says why a retry could do harm, if it could. */
function warningOf(task: StoredTask, { steps, undo }: Failure): string | undefined {
  if (undo !== undefined)
    return `the step ${undo} began after the failure, and may have undone what a retry relies on`;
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

/**
 * Makes a failed task pending again. It keeps its token, and so its idempotency keys.
 * `reservedBytes` is what the same turn has already added to the task records.
 */
export function retry(
  draft: Draft,
  failed: FailedTask,
  { force, reservedBytes = 0 }: { readonly force: boolean; readonly reservedBytes?: number },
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
  failedTasks.supersede(failed.id);
  const task = recordsOf(failed, taskRecords);
  resetSteps(task);
  for (const entry of ["end", "cancel", "wake", "superseded"] as const)
    task.set(entry, undefined);
  task.set("start", { ...task.start, retryCount: failed.retryCount + 1, isForced: force });
  return "done";
}

function resetSteps(task: StoredTask): void {
  const end = task.get("end");
  const failed = new Set(end?.state === "failed" ? end.failure?.steps : []);
  for (const [name, record] of task.list("step")) {
    if (failed.has(name) || record.state === "retrying") task.set(`step:${name}`, undefined);
    // An interrupted attempt counts, as after a crash, so that `attempts: 1` still means at most once.
    else if (record.state === "running") task.set(`step:${name}`, { ...record, attempt: 1 });
  }
}

function withId({ taskRecords }: Draft, id: string): StoredTask[] {
  return StoredTask.all(taskRecords).filter(({ start }) => start.id === id);
}
