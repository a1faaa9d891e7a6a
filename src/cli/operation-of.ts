/** A handler or query of a handle by its name, which only the user knows. */
import { reservedNames } from "../definition/checks/names.ts";
import { UsageError } from "./usage-error.ts";

export type OperationCall = (input?: unknown) => Promise<unknown>;

/** @throws UsageError for what a handle has besides: `with` is no operation */
export function operationOf(handle: object, name: string): OperationCall {
  const call = (handle as Readonly<Record<string, unknown>>)[name];
  if (typeof call !== "function" || (reservedNames as readonly string[]).includes(name)) {
    throw new UsageError(`'${name}' cannot be a handler or query`, ["functions"]);
  }
  return call as OperationCall;
}
