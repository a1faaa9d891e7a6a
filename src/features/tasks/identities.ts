/** Identifies the handler runs of a task, for `ctx.callId` and for the names of their calls. */
import type { Trigger } from "../../runtime/turns/turn-request.ts";
import type { StoredTask } from "./stored-task.ts";

/** A `task.call` is the same call in every retry of its task. */
export function identityOfCall(token: string, step: string): Trigger["identity"] {
  return ["task", token, step];
}

/** Each end of a retried task is a call of its own. No step has an empty name. */
export function identityOfEnd({
  token,
  start: { retryCount },
}: Pick<StoredTask, "token" | "start">): Trigger["identity"] {
  return retryCount === undefined ? ["task", token] : ["task", token, "", `${retryCount}`];
}
