/**
 * A handler that does not catch the refusal of a key that it has called fails with `handler_error`.
 * Code on the nodes gets that inner refusal as the error's `cause`. Between nodes it travels in place
 * of the `data`, which such an error lacks. Clients never get it (`runtime/clients/client-sessions.ts`).
 */
import { LatticeError, type ErrorCode, type ErrorDetails } from "./error.ts";
import type { Value } from "./value.ts";

/** The values from which the inner refusals were made. */
const packed = new WeakMap<object, Value>();

/** Makes the `cause` of a `handler_error` from a value that has the code and the details of a refusal. */
export function innerRefusal(value: Value): LatticeError {
  const details = value as unknown as ErrorDetails & {
    readonly code: ErrorCode;
    readonly message: string;
  };
  const refusal = new LatticeError(details.code, details.message, details);
  packed.set(refusal, value);
  return refusal;
}

/** Returns the inner refusal of a `handler_error`, if it has one. */
export function innerRefusalIn({ code, cause }: LatticeError): LatticeError | undefined {
  return code === "handler_error" && packed.has(cause as object)
    ? (cause as LatticeError)
    : undefined;
}

/** Returns the `data` with which an error is sent to another node, or stored for a retry. */
export function dataToSend({ code, data, cause }: LatticeError): unknown {
  return code === "handler_error" ? packed.get(cause as object) : data;
}

/** Turns what `dataToSend` has returned back into the details of its error. */
export function detailsOfData(code: ErrorCode, data: unknown): ErrorDetails {
  return code === "handler_error" && data !== undefined
    ? { cause: innerRefusal(data as Value) }
    : { data };
}
