/**
 * Describes one execution of user code, and the name under which it is quarantined if it blocks the
 * node.
 */
import { webhookOf } from "../../definition/webhook.ts";
import { splitEntityName } from "../../model/ids.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { Turn } from "../../runtime/turns/turn.ts";
import type { CallName } from "./quarantine-table.ts";

export type CodeRun = Turn | CodeSite;

export function nameOf(run: CodeRun): CallName {
  if (run instanceof Turn) {
    const { functionName, key } = run.request.address;
    return { functionName, key, operation: run.operation.name };
  }
  const { entity = "(node)/", operation } = run;
  return { ...splitEntityName(entity), operation };
}

/**
 * Whether a run of user code belongs to an entity's key. Only such code can be quarantined:
 * quarantining code that all callers share would let one bad request lock them all out.
 */
export function hasKey(run: CodeRun): boolean {
  return run instanceof Turn
    ? !isWebhook(run)
    : run.entity !== undefined && run.operation !== "(route)";
}

/**
 * Whether a run's code may still be executing. An aborted turn counts, because there is no way to
 * tell when its code ends.
 */
export function mayBeRunning(run: CodeRun): boolean {
  if (run instanceof Turn) return run.phase !== "settled" || run.wasAborted;
  return run.lifetime?.isOver === false;
}

export function isWebhook({ operation: { function: registered } }: Turn): boolean {
  return registered.isStateless && webhookOf(registered.definition) !== undefined;
}
