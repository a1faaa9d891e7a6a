/**
 * What is kept when the handler of a `task.call` or an `onEnd` throws. The exception's text is
 * stored beside the error, because user code can read the error and may pass it on to clients.
 */
import type { TaskError } from "../../definition/task-view.ts";
import type { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FailedTask } from "./failed-tasks.ts";
import { storable } from "./step-errors.ts";
import type { StepRecord } from "./stored-task.ts";

export type KeptError = Pick<FailedTask, "error" | "operatorMessage">;

/** Describes the exception behind a handler's error, if there was one. */
export function thrownBy(
  { turns }: Runtime,
  handler: string,
  error: LatticeError,
): Pick<KeptError, "operatorMessage"> {
  const thrown = turns.meter.failures.thrownFor(error);
  if (thrown === undefined) return {};
  return { operatorMessage: storable(`the handler ${handler} threw ${thrown}`) };
}

/** Returns the error to keep if `onEnd` has failed, unless a task was cancelled whose `onEnd` is missing. */
export function onEndFailure(
  runtime: Runtime,
  entity: EntityName,
  onEnd: string,
  error: LatticeError,
): KeptError | undefined {
  const isThere = runtime.registry.hasOperation(splitEntityName(entity).functionName, onEnd);
  if (!isThere) return undefined;
  const { operatorMessage } = thrownBy(runtime, onEnd, error);
  return {
    error: { code: error.code, message: storable(`onEnd failed: ${error.message}`) },
    ...(operatorMessage !== undefined && { operatorMessage: `onEnd failed: ${operatorMessage}` }),
  };
}

/** Combines a failed task's error with what its failed call and its `onEnd` threw. */
export function keptError(
  { code, message }: TaskError,
  blamed: StepRecord | undefined,
  ofOnEnd: KeptError | undefined,
): KeptError {
  let operatorMessage = message;
  if (blamed?.state === "failed")
    operatorMessage = message.replace(blamed.error.message, () => operatorError(blamed).message);
  const error = { code, message };
  if (ofOnEnd !== undefined) {
    error.message += `; ${ofOnEnd.error.message}`;
    operatorMessage += `; ${operatorError(ofOnEnd).message}`;
  }
  return operatorMessage === error.message ? { error } : { error, operatorMessage };
}

/** Returns an error as operators see it. */
export function operatorError({ error, operatorMessage }: KeptError): TaskError {
  return { code: error.code, message: operatorMessage ?? error.message };
}
