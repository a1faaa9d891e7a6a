/**
 * The errors of calls as users see them: which call failed, why, after how long, and what to do
 * next.
 */
import { decodeValue } from "../codec/value-bytes.ts";
import { LatticeError, type ErrorDetails } from "../model/error.ts";
import { errorCodeOf, isIndeterminate, type AttemptEnd } from "../routing/retry-policy.ts";
import type { FailureMessage } from "../wire/messages.ts";
import type { PendingCall } from "./pending-call.ts";

/** What errors tell about a call, whether it went over a link or over HTTP. */
export type FailedCall = Pick<
  PendingCall,
  | "request"
  | "functionName"
  | "key"
  | "operation"
  | "entityName"
  | "callId"
  | "isQuery"
  | "wasSent"
  | "totalMs"
  | "attemptsSoFar"
>;

/** Decodes the `data` of a failure, if it has any. */
export function dataOf({ data }: FailureMessage): unknown {
  return data.length > 0 ? decodeValue(data) : undefined;
}

/** Builds the error for a call that a node refused and that will not be retried. */
export function failureError(call: FailedCall, failure: FailureMessage): LatticeError {
  const indeterminate = isIndeterminate(call.attemptsSoFar(), failure.indeterminate);
  const { functionName, key, callId } = call;
  const details: ErrorDetails = {
    function: functionName,
    key,
    call: failure.call === "" ? callId : failure.call,
    indeterminate,
    node: failure.node,
    reason: failure.reason ?? failure.message,
    retryAfterMs: failure.retryAfterMs || undefined,
    data: dataOf(failure),
  };
  const text =
    failure.code === "degraded_offered"
      ? "no majority of the owners is reachable, and this call refuses degraded service; " +
        "try again when the network has healed"
      : failure.message;
  // Most messages of nodes already name the call, but not those from before they have read it.
  const named = text.startsWith(`${title(call)}: `) ? text : `${title(call)}: ${text}`;
  return new LatticeError(errorCodeOf(failure.code, call.isQuery), named, details);
}

/** Builds the error for a call that reached no node, or whose link was lost. */
export function linkError(
  call: FailedCall,
  code: AttemptEnd["code"],
  problem: string,
): LatticeError {
  const indeterminate = isIndeterminate(call.attemptsSoFar(), false);
  const text = indeterminate
    ? `the link to the node was lost before it answered (${problem}); the call may have taken ` +
      `effect: check before you repeat it`
    : `no node could be reached (${problem}); the call did not run`;
  const details = { ...names(call), indeterminate };
  return new LatticeError(errorCodeOf(code), `${title(call)}: ${text}`, details);
}

/** Builds the error for a call that spent all its time waiting for room on its link. */
export function crowdedError(call: FailedCall, node: string): LatticeError {
  const why = `it cannot begin in time, because other calls to ${node} are ahead of it`;
  return new LatticeError("overloaded", `${title(call)}: ${why}; it was not sent`, names(call));
}

/** Builds the error for a call whose time ran out behind an earlier call to its key. */
export function heldError(call: FailedCall): LatticeError {
  const why = `an earlier call to this key was still being retried after ${call.totalMs} ms`;
  const details = { ...names(call), indeterminate: call.attemptsSoFar().mayHaveRun };
  return new LatticeError("deadline_exceeded", `${title(call)}: ${why}`, details);
}

export function deadlineError(call: FailedCall, node: string, problem: string): LatticeError {
  const asked = node === "" ? "no node could be reached" : `no reply from ${node}`;
  const because = problem === "" ? "" : ` (last: ${problem})`;
  // A call's timeout cannot exceed its function's deadline.
  const isOwnLimit = call.totalMs === call.request.options.timeoutMs;
  const limit = isOwnLimit ? ".with({ timeoutMs })" : "the function's deadlineMs";
  return new LatticeError(
    "deadline_exceeded",
    `${title(call)}: ${asked} in ${call.totalMs} ms${because}; ` +
      `allow more time with ${limit}, or check the node`,
    { ...names(call), indeterminate: !call.isQuery && call.wasSent },
  );
}

/**
 * Builds the error for a cancelled call.
 * @param why the reason, such as "its signal was aborted"
 */
export function cancelledError(call: FailedCall, why: string, cause: unknown): LatticeError {
  return new LatticeError("cancelled", `${title(call)}: ${why}`, {
    ...names(call),
    indeterminate: !call.isQuery && call.wasSent,
    ...(cause === undefined ? {} : { cause }),
  });
}

/** Returns the call's label for error messages, such as `cart/alice add`. */
function title(call: FailedCall): string {
  return `${call.entityName} ${call.operation}`;
}

function names(call: FailedCall): ErrorDetails {
  return { function: call.functionName, key: call.key, call: call.callId };
}
