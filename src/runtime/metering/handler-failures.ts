/**
 * Counts the failed calls of each handler and query, and keeps the latest messages. Refusals and
 * errors are kept apart, so that a flood of ordinary refusals never hides a rare bug.
 */
import { isError } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { refusalCodes, type ErrorCode, type LatticeError } from "../../model/error.ts";
import { shortened } from "../../model/shown.ts";
import type { Clock } from "../../platform/platform.ts";
import { readableText } from "../../platform/readable-fields.ts";
import type { Turn } from "../turns/turn.ts";

/** The number of recent refusals, and of recent errors, that are kept for each handler. */
export const failuresKept = 5;
const messageLengthMax = 1_024;

/** One failed call. */
export interface Failure {
  /** The wall-clock time of the failure, which matches the times in the log. */
  readonly at: number;
  readonly key: string;
  readonly code: ErrorCode;
  /** The error message that the caller received. */
  readonly message: string;
  /** What the handler threw, redacted as in the log. By default, callers do not see it. */
  readonly thrown: string | undefined;
}

/**
 * The count and latest examples of a handler's refusals, or of its errors, since the node started.
 */
interface Tally {
  count: number;
  /** The most recent failures, newest first. */
  readonly latest: Failure[];
}

/** A handler or query that has failed at least once. */
export interface FailingHandler {
  readonly functionName: string;
  readonly handler: string;
  /** The calls that failed through `ctx.fail` or because their input was rejected. */
  readonly refusals: Tally;
  /** The failures other than refusals, such as exceptions, missed deadlines and overload. */
  readonly errors: Tally;
}

export class HandlerFailures {
  readonly #clock: Clock;
  /**
   * The failures by function and handler name. Only defined handlers appear, so callers cannot make
   * the map grow.
   */
  readonly #handlers = new Map<string, FailingHandler>();
  readonly #thrown = new WeakMap<LatticeError, string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): readonly FailingHandler[] {
    return [...this.#handlers.values()];
  }

  /** Records that user code threw `thrown`, for which its caller will receive `error`. */
  threw(error: LatticeError, thrown: unknown): void {
    this.#thrown.set(error, shortened(readableText(textOf(thrown)), messageLengthMax));
  }

  /** Returns the redacted text of the exception behind an error. Only operators may see it. */
  thrownFor(error: LatticeError): string | undefined {
    // An error that passes through a handler reaches the caller as the cause of a new one.
    return this.#thrown.get(error) ?? this.#thrown.get(error.cause as LatticeError);
  }

  /** Records that a call failed with this error. */
  note(turn: Turn, error: LatticeError): void {
    const thrown = this.thrownFor(error);
    const handler = this.#handlerOf(turn.operation.function.name, turn.operation.name);
    const tally =
      thrown === undefined && isRefusal(turn, error) ? handler.refusals : handler.errors;
    add(tally, {
      at: this.#clock.wallNow(),
      key: turn.request.address.key,
      code: error.code,
      message: shortened(error.message, messageLengthMax),
      thrown,
    });
  }

  /** Records an error of code that has no caller, such as a task. Only operators see its text. */
  noteOutsideTurn(
    functionName: string,
    name: string,
    key: string,
    error: Pick<Failure, "code" | "message">,
  ): void {
    add(this.#handlerOf(functionName, name).errors, {
      at: this.#clock.wallNow(),
      key,
      code: error.code,
      message: `${name} failed`,
      thrown: shortened(readableText(error.message), messageLengthMax),
    });
  }

  #handlerOf(functionName: string, handler: string): FailingHandler {
    const name = `${functionName} ${handler}`;
    let found = this.#handlers.get(name);
    if (found === undefined) {
      const [refusals, errors] = [emptyTally(), emptyTally()];
      found = { functionName, handler, refusals, errors };
      this.#handlers.set(name, found);
    }
    return found;
  }
}

function add(tally: Tally, failure: Failure): void {
  tally.count += 1;
  if (tally.latest.unshift(failure) > failuresKept) tally.latest.pop();
}

function emptyTally(): Tally {
  return { count: 0, latest: [] };
}

function isRefusal({ hasRun }: Turn, error: LatticeError): boolean {
  // A result that is not a value has the code of a bad input, but is the handler's fault.
  if (hasRun && DataError.is(error)) return false;
  return (refusalCodes as readonly ErrorCode[]).includes(error.code);
}

function textOf(thrown: unknown): string {
  try {
    if (isError(thrown)) return `${thrown.name}: ${thrown.message}`;
    return typeof thrown === "object" && thrown !== null ? "an object" : String(thrown);
  } catch {
    return "a value that throws when it is read";
  }
}
