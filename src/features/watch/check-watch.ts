/** Decides whether a principal may begin a watch, and whether its target exists. */
import type { Runtime } from "../../runtime/feature.ts";
import { LatticeError } from "../../model/error.ts";
import { checkKey } from "../../model/names.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import type { WatchMessage } from "../../wire/messages.ts";
import { ofNodes } from "../../runtime/clients/access.ts";
import { checkStateReader } from "../../runtime/clients/state-access.ts";

/** @throws LatticeError with which the watch ends */
export function checkWatch(runtime: Runtime, message: WatchMessage, principal: Principal): void {
  checkKey(message.key);
  checkWatchAccess(runtime, message, principal);
  checkTarget(runtime, message);
}

/** @throws LatticeError unless the principal may see what the watch would show */
export function checkWatchAccess(
  { registry, operations }: Pick<Runtime, "registry" | "operations">,
  message: Pick<WatchMessage, "functionName" | "key" | "field" | "query" | "input">,
  principal: Principal,
): void {
  const { functionName, key, field, query } = message;
  if (!query) checkStateReader(registry, message, principal);
  else if (operations.isForClients(field)) {
    operations.authorize({ ...message, operation: field }, principal);
  } else if (!isGranted(principal, "watch", functionName, key)) {
    throw denial(principal, "watch", functionName, key);
  } else if (principal !== ofNodes) registry.checkForClients(functionName, field);
}

function checkTarget(runtime: Runtime, { functionName, field, query }: WatchMessage): void {
  const { registry, operations } = runtime;
  const { shape, isStateless } = registry.find(functionName);
  if (query && !operations.isForClients(field)) checkQuery(runtime, functionName, field);
  else if (isStateless) {
    throw new LatticeError("invalid_argument", `${functionName} has no state to watch`);
  }
  if (query || field === "" || Object.hasOwn(shape, field)) return;
  const fields = Object.keys(shape).join(", ");
  throw new LatticeError("not_found", `${functionName} has no field ${field}; it has ${fields}`);
}

function checkQuery(runtime: Runtime, functionName: string, name: string): void {
  if (!runtime.registry.operation(functionName, name).isQuery)
    throw new LatticeError("invalid_argument", `${functionName}.${name} is not a query`);
}
