/**
 * The codes of `LatticeError`. Callers branch on `code`, never on `message`: the code determines
 * what to do next, and the message gives details and advice for people.
 */
export const errorCodes = [
  "invalid_argument",
  "not_found",
  "already_exists",
  "failed_precondition",
  "aborted",
  "unauthenticated",
  "permission_denied",
  "deadline_exceeded",
  "cancelled",
  "overloaded",
  "unavailable",
  "indeterminate",
  "not_owner",
  "too_large",
  "incompatible",
  "handler_error",
  "internal",
] as const;

export type ErrorCode = (typeof errorCodes)[number];

/** The codes with which handlers and queries can refuse a call. */
export const refusalCodes = [
  "invalid_argument",
  "not_found",
  "already_exists",
  "failed_precondition",
  "unauthenticated",
  "permission_denied",
] as const;

export interface ErrorDetails {
  /** The text of a refusal without the name of its call. @default the message */
  readonly reason?: string | undefined;
  /** Whether the call may have taken effect despite the error. */
  readonly indeterminate?: boolean | undefined;
  /** Milliseconds to wait before a retry. */
  readonly retryAfterMs?: number | undefined;
  readonly node?: string | undefined;
  readonly function?: string | undefined;
  readonly key?: string | undefined;
  /** The id of the call in log lines. */
  readonly call?: string | undefined;
  /** The error details that a handler passed to `ctx.fail`; a `Value`. */
  readonly data?: unknown;
  readonly cause?: unknown;
}

/** One thing that is wrong with the input of a call. */
export type InputIssue = {
  /** The names and indexes that lead to the field, such as `["tags", 0]`; none for the whole input. */
  readonly path: readonly (string | number)[];
  readonly message: string;
};

const retryableCodes: ReadonlySet<ErrorCode> = new Set([
  "aborted",
  "overloaded",
  "unavailable",
  "not_owner",
]);

/** The `data` of an `overloaded` that is due to a full outbox, and not to a busy node. */
export const fullOutbox = "outbox";

/** Marks the errors of every copy of this package. A bundler may give each route its own copy. */
const brand = Symbol.for("latticework.error");

let observer: ((error: LatticeError) => void) | undefined;

/**
 * Passes every new `LatticeError` to `observe` until the returned function is called, which must
 * happen before the current synchronous code ends. This lets a transaction see errors that its
 * handler catches.
 */
export function observeErrors(observe: (error: LatticeError) => void): () => void {
  const outer = observer;
  observer = observe;
  return () => {
    observer = outer;
  };
}

/** The error that calls and API functions fail with. Branch on `code`, never on `message`. */
export class LatticeError extends Error {
  override readonly name = "LatticeError";
  readonly code: ErrorCode;
  /**
   * Why the call was refused: exactly the text that a handler passed to `ctx.fail`, or Latticework's
   * own if it refused the call itself. Errors with codes that `ctx.fail` cannot use have none.
   */
  declare readonly reason?: string;
  /** Sending the same call again may succeed. */
  readonly retryable: boolean;
  /** Whether the call's outcome is unknown, so that it may have taken effect despite the error. */
  readonly indeterminate: boolean;
  readonly retryAfterMs: number | undefined;
  readonly node: string | undefined;
  readonly function: string | undefined;
  readonly key: string | undefined;
  /**
   * The id of the failed call, if it has one. It appears in the logs of the nodes that the call
   * reached.
   */
  readonly call: string | undefined;
  readonly data: unknown;
  /**
   * What a schema has found wrong with the input. This is `data.issues`, so `ctx.fail` can report
   * issues too. A very long list is cut short; `data.issueCount` is its full length.
   */
  declare readonly issues?: readonly InputIssue[];

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    const indeterminate = details.indeterminate ?? code === "indeterminate";
    super(
      indeterminate ? withoutDenial(message) : message,
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.code = code;
    if (refusalCodes.some((refusal) => refusal === code)) {
      const value = details.reason ?? message;
      // Logs would otherwise print the same text twice.
      const enumerable = value !== message;
      Object.defineProperty(this, "reason", {
        value,
        enumerable,
        writable: true,
        configurable: true,
      });
    }
    this.retryable = retryableCodes.has(code);
    this.indeterminate = indeterminate;
    this.retryAfterMs = details.retryAfterMs;
    this.node = details.node;
    this.function = details.function;
    this.key = details.key;
    this.call = details.call;
    this.data = details.data;
    const { issues } = Object(details.data) as { readonly issues?: unknown };
    if (Array.isArray(issues) && issues.every(isIssue))
      this.issues = issues.map((issue) => ({ ...issue, path: issue.path ?? [] }));
    observer?.(this);
  }

  static {
    Object.defineProperty(this.prototype, brand, {});
    Object.defineProperty(this, Symbol.hasInstance, {
      // Subclasses inherit this method, and keep the usual check.
      value(this: unknown, value: unknown): boolean {
        return this === LatticeError
          ? brand in Object(value)
          : Function.prototype[Symbol.hasInstance].call(this, value);
      },
    });
  }
}

function isIssue(
  issue: Partial<InputIssue> | null,
): issue is Partial<InputIssue> & { message: string } {
  return typeof issue?.message === "string" && Array.isArray(issue.path ?? []);
}

/**
 * Replaces "nothing took effect" in an error message with "the call may have taken effect". The
 * node that wrote the message could not know of earlier attempts, and people act on the text rather
 * than on the `indeterminate` flag.
 */
function withoutDenial(message: string): string {
  return message.replace(/nothing took effect(, try [^;)]*)?/g, "the call may have taken effect");
}

/**
 * Adjusts the error of a call that may have partly taken effect. An interruption (a retryable
 * error, timeout or cancellation) is marked as indeterminate. Other errors are the call's actual
 * outcome, and stay unchanged.
 */
export function afterEffects(error: LatticeError): LatticeError {
  const isKept = error.indeterminate || !isCutShort(error);
  return isKept ? error : withDetails(error, { indeterminate: true });
}

/** Whether an error interrupted its call, rather than being the call's outcome. */
export function isCutShort({ code, retryable }: LatticeError): boolean {
  return retryable || code === "deadline_exceeded" || code === "cancelled";
}

/** Returns the error with the id of its call, unless it has one already. */
export function ofCall(error: LatticeError, call: string): LatticeError {
  if (error.call !== undefined) return error;
  return withDetails(error, { call });
}

/** Returns a copy of the error with some details changed. */
export function withDetails(error: LatticeError, changes: ErrorDetails): LatticeError {
  const { code, message, reason, indeterminate, retryAfterMs, node, key, call, data, cause } =
    error;
  const details = { indeterminate, retryAfterMs, node, function: error.function, key, call };
  const changed = new LatticeError(code, message, { ...details, reason, data, cause, ...changes });
  if (error.stack !== undefined)
    changed.stack = error.stack.replace(message, () => changed.message);
  return changed;
}

/** Returns the `reason` to send along with an error's message, unless they are equal. */
export function distinctReason({ message, reason = message }: LatticeError): { reason?: string } {
  return reason === message ? {} : { reason };
}
