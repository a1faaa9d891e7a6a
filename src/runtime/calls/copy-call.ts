/**
 * Copies a call field by field, in the order of a decoded call. A spread would give the copy another
 * hidden type, and V8 would compile the whole path of a call again in the middle of a failover.
 */
import type { CallMessage } from "../../wire/messages.ts";

export function copyCall(call: CallMessage, id: number, timeoutMs: number): CallMessage {
  return {
    type: "call",
    id,
    partition: call.partition,
    tableId: call.tableId,
    hop: call.hop,
    functionName: call.functionName,
    key: call.key,
    operation: call.operation,
    metadata: call.metadata,
    timeoutMs,
    received: call.received,
    settled: call.settled,
    order: call.order,
    retry: call.retry,
    degradedAllowed: call.degradedAllowed,
    piped: call.piped,
    seen: call.seen,
    input: call.input,
  };
}
