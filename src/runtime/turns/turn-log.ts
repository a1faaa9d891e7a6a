/** A logger for one turn: each line has the function, the key, the operation and the call. */
import type { Logger } from "../../platform/platform.ts";
import type { Turn } from "./turn.ts";

/** @param traceId "" if the turn has no trace yet */
export function turnLogger(turn: Turn, logger: Logger, traceId = turn.traceIdIfAny): Logger {
  const { address, operation } = turn.request;
  return logger.child({
    function: address.functionName,
    key: address.key,
    operation,
    call: turn.callId,
    ...(traceId === "" ? {} : { traceId }),
  });
}
