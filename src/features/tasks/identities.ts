/** Identifies the handler runs of a task, for `ctx.callId` and for the names of their calls. */
import type { Retried } from "../../runtime/context/work.ts";
import type { Trigger } from "../../runtime/turns/turn-request.ts";
import type { StoredTask } from "./stored-task.ts";

/** A `task.call` is the same call in every retry of its task. */
export function identityOfCall(token: string, step: string): Trigger["identity"] {
  return ["task", token, step];
}

/** Returns what the retries of a task have changed about one of its calls, if anything. */
export function retriedOfCall(task: StoredTask, step: string): Retried | undefined {
  const retried = task.get(`retried:${step}`);
  if (retried === undefined) return undefined;
  const { refusalCount, isForced } = retried;
  const origin = [...identityOfCall(task.token, step), refusalCount];
  return refusalCount === 0 ? { isForced } : { isForced, origin };
}

/** Each end of a retried task is a call of its own. No step has an empty name. */
export function identityOfEnd({
  token,
  start: { retryCount },
}: Pick<StoredTask, "token" | "start">): Trigger["identity"] {
  return retryCount === undefined ? ["task", token] : ["task", token, "", `${retryCount}`];
}
