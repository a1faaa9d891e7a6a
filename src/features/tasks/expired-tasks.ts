/**
 * Ends the tasks of a key that has expired. The commit that makes the expiry final, or that replaces
 * the expired state, cancels them. It sends each task's `onEnd` to the key itself, where it runs on the
 * expired state. A task without `onEnd` becomes a failed task, and those outlast the expiry.
 */
import { expireOperation } from "../../definition/expiry.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Admission } from "../../runtime/hooks.ts";
import { overloadRetryMs, turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import { callsAfterExpiry } from "../expiry/failed-expiry.ts";
import { forceRetryTaskOperation, retire, retryTaskOperation } from "./retry.ts";
import { StoredTask } from "./stored-task.ts";
import { endOf } from "./task-turns.ts";

const error = { code: "cancelled", message: "its key has expired before the task ended" } as const;

/** Runs just before a commit. */
export function endExpiredTasks(runtime: Runtime, turn: Turn): void {
  const draft = turn.draft!;
  const { entity } = draft;
  const isOver = draft.lapses || draft.showsOther;
  if ((!isOver && !entity.hasTasks) || draft.isFork) return;
  if (isOver) keepStarted(runtime, draft);
  if (draft.lapses) endAll(runtime, turn, draft.taskRecords);
  else if (draft.hasExpired || (draft.isDeleted && entity.hasExpired(runtime.expiryNow())))
    endAll(runtime, turn, draft.expiredTaskRecords);
}

/** Whether an expired entity's tasks wait for its `onExpire`, which may yet keep it alive. */
export function awaitsOnExpire(
  { registry }: Runtime,
  functionName: string,
  entity: Entity,
): boolean {
  if (entity.lapsedAt > 0) return false;
  // Code that has yet to be deployed may have one.
  return !registry.has(functionName) || registry.hasOperation(functionName, expireOperation);
}

/** Lets an operator's retry of a failed task begin an expired key anew, as a handler would. */
export function admitRetry(runtime: Runtime, turn: Turn, entity: Entity): Admission | undefined {
  const { operation, address } = turn.request;
  if (operation !== retryTaskOperation && operation !== forceRetryTaskOperation) return undefined;
  if (!entity.hasExpired(runtime.expiryNow())) return undefined;
  if (!awaitsOnExpire(runtime, address.functionName, entity)) return { type: "empty" };
  const why = "the key has expired, and its onExpire comes first; try again";
  const retry = { retryAfterMs: overloadRetryMs };
  return { type: "refused", error: turnError(turn, "unavailable", why, retry) };
}

/**
 * Keeps as failed the tasks that a handler has started on expired state. They get no `onEnd`, because
 * one that starts its task again would never come to rest.
 */
function keepStarted(runtime: Runtime, draft: Draft): void {
  const stored = TaskRecords.of(draft.entity.contents);
  for (const task of StoredTask.all(draft.taskRecords)) {
    if (StoredTask.find(stored, task.token) === undefined) keep(runtime, draft, task);
  }
}

function endAll(runtime: Runtime, turn: Turn, records: TaskRecords): void {
  const draft = turn.draft!;
  const tasks = StoredTask.all(records);
  const told = tasks.filter(({ start }) => start.onEnd !== "");
  const calls = told.map((task) => {
    const { onEnd: handler, principal } = task.start;
    return { handler, principal, input: runtime.values.encode(endOf(task) as unknown as Value) };
  });
  for (const [at, call] of callsAfterExpiry(draft.entity, calls, runtime).entries()) {
    if (!draft.envelope.canSend(call)) continue;
    draft.envelope.send(call);
    retire(runtime, draft, told[at]!, "handled");
  }
  for (const task of StoredTask.all(records)) keep(runtime, draft, task);
  // A network split may have left entries that belong to no task.
  for (const token of records.tokens()) records.remove(token);
}

/** Removes a task whose `onEnd` cannot be called. Whatever it has left undone is kept for a retry. */
function keep(runtime: Runtime, draft: Draft, task: StoredTask): void {
  const lacksOnEnd = task.isEnding && task.start.onEnd !== "";
  if (!task.isEnding)
    task.end({ state: "failed", error, failure: { steps: [], isOfExpiry: true } });
  retire(runtime, draft, task, lacksOnEnd ? { error } : undefined);
}
