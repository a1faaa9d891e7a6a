/** Whether a client may ask or watch one of the queries that no definition names (`model/readings.ts`). */
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Registry } from "../registry/registry.ts";
import { LatticeError } from "../../model/error.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import { documentOperation, searchOperation } from "../../model/readings.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { isWriting, readRequest } from "../../features/documents/requests.ts";
import { queryOf } from "../../features/search/query-of.ts";
import { ofNodes } from "./access.ts";

/** @throws LatticeError `permission_denied`, `not_found`, `invalid_argument` */
export function checkReading(
  registry: Registry,
  principal: Principal,
  reading: Pick<CallMessage, "functionName" | "key" | "operation" | "input">,
): void {
  const { functionName, key, operation, input } = reading;
  if (operation === searchOperation) {
    const { prefix } = queryOf(registry.find(functionName), decodeValue(input));
    if (isGranted(principal, "list", functionName, prefix)) return;
    throw denial(principal, "list", functionName, `${prefix}*`);
  }
  if (!isGranted(principal, "watch", functionName, key)) {
    throw denial(principal, "watch", functionName, key);
  }
  if (operation === documentOperation) {
    if (isGranted(principal, "call", functionName, key) || !isWriting(readRequest(input))) return;
    throw denial(principal, "call", functionName, key);
  }
  if (registry.showsState(functionName) || principal === ofNodes) return;
  const message = `clients cannot read the events of ${functionName}: it needs watchState: true`;
  throw new LatticeError("permission_denied", message, { function: functionName });
}
