import { noBytes } from "../../model/empty.ts";
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { Turn } from "../turns/turn.ts";
import type { ValueCodec } from "../turns/turn-services.ts";

/**
 * Builds the request for a `ctx.send`, with the turn's trace and principal.
 * @throws DataError for an invalid or oversized input
 */
export function sendRequestOf(
  turn: Turn,
  values: ValueCodec,
  { functionName, key, operation }: Pick<SendRequest, "functionName" | "key" | "operation">,
  input: unknown,
): SendRequest {
  const value = checkOptionalValue(input, "input");
  const bytes = value === undefined ? noBytes : values.encode(value);
  if (bytes.length > limits.clientPayloadBytesMax) {
    const most = `${limits.clientPayloadBytesMax} bytes`;
    throw new DataError("too_large", "ctx.send", `its input is above ${most}`);
  }
  const sent = { functionName, key, operation, input: bytes, trace: turn.trace.traceparent };
  const { principal } = turn.request.metadata;
  return principal === "" ? sent : { ...sent, principal };
}
