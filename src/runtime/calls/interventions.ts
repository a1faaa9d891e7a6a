/**
 * Operations with which an operator ends a key's stuck work. Such an operation goes to the front
 * of the key's queue, and waits long enough for a hanging handler to miss its deadline.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { NodeCaller } from "./node-caller.ts";
import type { TurnOperation } from "../operations.ts";
import type { Registry } from "../registry/registry.ts";

/** How long an intervention waits, in addition to the time that one handler may run. */
const patienceMs = 10_000;

/** Makes an operation urgent, and subject to its caller's timeout alone. */
export function intervention(operation: TurnOperation): TurnOperation {
  return {
    ...operation,
    resolve: (request) => {
      const resolved = operation.resolve(request);
      const settings = { ...resolved.function.settings, deadlineMs: Infinity };
      return { ...resolved, function: { ...resolved.function, settings }, isUrgent: true };
    },
  };
}

/** Runs an intervention on the task, timer or send `id` of an entity, and returns its result. */
export function intervene(
  { caller, registry }: { readonly caller: NodeCaller; readonly registry: Registry },
  entity: EntityName,
  operation: string,
  id: string,
): Promise<unknown> {
  const deadlineMs = registry.deadlineMsOf(splitEntityName(entity).functionName) ?? 0;
  const timeoutMs = Math.min(limits.deadlineMsMax, deadlineMs + patienceMs);
  return caller.change(entity, operation, id, { timeoutMs });
}
