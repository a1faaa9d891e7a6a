/**
 * Converts errors to HTTP responses: a matching status, and problem details (RFC 9457) extended
 * with the fields of `LatticeError`.
 */
import { valueToJson } from "../codec/value-json.ts";
import { LatticeError, type ErrorCode } from "../model/error.ts";
import type { Value } from "../model/value.ts";
import type { HttpAnswer } from "../transport/http.ts";

export const statusOf: Readonly<Record<ErrorCode, number>> = {
  invalid_argument: 400,
  unauthenticated: 401,
  permission_denied: 403,
  not_found: 404,
  already_exists: 409,
  failed_precondition: 409,
  aborted: 409,
  too_large: 413,
  handler_error: 500,
  internal: 500,
  incompatible: 500,
  cancelled: 503,
  overloaded: 503,
  unavailable: 503,
  not_owner: 503,
  deadline_exceeded: 504,
  indeterminate: 504,
};

/** The default `Retry-After` for retryable errors. */
export const retryAfterMsDefault = 1_000;

/** An error that carries a specific HTTP status code and response headers. */
export class HttpProblem extends LatticeError {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super("invalid_argument", message);
    this.status = status;
    this.headers = headers;
  }
}

export function problemAnswer(thrown: unknown): HttpAnswer {
  const error = known(thrown);
  const { status, headers } =
    error instanceof HttpProblem ? error : { status: statusOf[error.code], headers: {} };
  return {
    status,
    headers: {
      "content-type": "application/problem+json",
      ...(error.retryable ? { "retry-after": secondsUntilRetry(error) } : {}),
      ...(error.code === "unauthenticated" ? { "www-authenticate": "Bearer" } : {}),
      ...headers,
    },
    body: JSON.stringify({ status, ...problemOf(error) }),
  };
}

/**
 * Returns an error's problem details, without the status. `JSON.stringify` omits the `undefined`
 * members.
 */
export function problemOf(thrown: unknown): Readonly<Record<string, unknown>> {
  const error = known(thrown);
  const { code, message, indeterminate, retryable, retryAfterMs, node, key, call, data } = error;
  return {
    title: code.replaceAll("_", " "),
    detail: message,
    reason: error.reason,
    code,
    indeterminate,
    retryable,
    retryAfterMs,
    node,
    function: error.function,
    key,
    call,
    data: data === undefined ? undefined : valueToJson(data as Value),
  };
}

/**
 * Replaces anything but a `LatticeError` with a generic error, because an unexpected exception may
 * contain secrets.
 */
function known(thrown: unknown): LatticeError {
  if (thrown instanceof LatticeError) return thrown;
  return new LatticeError("internal", "this node could not answer: see its log");
}

export function secondsUntilRetry({
  retryAfterMs = retryAfterMsDefault,
}: Partial<LatticeError>): string {
  return String(Math.ceil(retryAfterMs / 1_000));
}
