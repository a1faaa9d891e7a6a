/** Looks up a handler or query by a name from the command line. */
import { reservedNames } from "../definition/checks/names.ts";
import { UsageError } from "./usage-error.ts";

export type OperationCall = (input?: unknown) => Promise<unknown>;

/**
 * Returns the handler or query called `name` from a function's handle.
 * @throws UsageError for the handle's other members, such as `with`
 */
export function operationOf(handle: object, name: string): OperationCall {
  const call = (handle as Readonly<Record<string, unknown>>)[name];
  if (typeof call !== "function" || (reservedNames as readonly string[]).includes(name)) {
    throw new UsageError(`'${name}' cannot be a handler or query`, ["functions"]);
  }
  return call as OperationCall;
}
