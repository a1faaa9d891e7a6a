/**
 * Counts the failed calls of each handler and query, and keeps the latest messages. Refusals and
 * errors are kept apart, so that a flood of ordinary refusals never hides a rare bug.
 */
import { refusalCodes } from "../../definition/contexts.ts";
import { isError } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import type { ErrorCode, LatticeError } from "../../model/error.ts";
import type { Clock } from "../../platform/platform.ts";
import { readableText } from "../../platform/readable-fields.ts";
import type { Turn } from "../turns/turn.ts";

/** Messages kept of each handler, of its refusals and of its errors. */
export const failuresKept = 5;
const messageLengthMax = 1_024;

/** One failed call. */
export interface Failure {
  /** By the machine's clock, like the lines of the log. */
  readonly at: number;
  readonly key: string;
  readonly code: ErrorCode;
  /** What the caller was told. */
  readonly message: string;
  /** What the handler threw, redacted as in the log. Callers are not told by default. */
  readonly thrown: string | undefined;
}

/** The failures of one kind since the node started. */
interface Tally {
  count: number;
  /** The newest first. */
  readonly latest: Failure[];
}

/** A handler or query that has failed at least once. */
export interface FailingHandler {
  readonly functionName: string;
  readonly handler: string;
  /** `ctx.fail`, and inputs that were rejected. */
  readonly refusals: Tally;
  /** Everything else: exceptions, deadlines, overload. */
  readonly errors: Tally;
}

export class HandlerFailures {
  readonly #clock: Clock;
  /** Only defined operations get a turn, so callers cannot make this grow. */
  readonly #handlers = new Map<string, FailingHandler>();
  readonly #thrown = new WeakMap<LatticeError, string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): readonly FailingHandler[] {
    return [...this.#handlers.values()];
  }

  /** User code threw `thrown`, and its caller is going to get `error` instead. */
  threw(error: LatticeError, thrown: unknown): void {
    this.#thrown.set(error, shortened(readableText(textOf(thrown))));
  }

  /** A call ended with this error. */
  note(turn: Turn, error: LatticeError): void {
    const thrown = this.#thrown.get(error);
    const handler = this.#handlerOf(turn);
    const tally =
      thrown === undefined && isRefusal(turn, error) ? handler.refusals : handler.errors;
    tally.count += 1;
    tally.latest.unshift({
      at: this.#clock.wallNow(),
      key: turn.request.address.key,
      code: error.code,
      message: shortened(error.message),
      thrown,
    });
    if (tally.latest.length > failuresKept) tally.latest.pop();
  }

  #handlerOf({ operation }: Turn): FailingHandler {
    const functionName = operation.function.name;
    const name = `${functionName} ${operation.name}`;
    let found = this.#handlers.get(name);
    if (found === undefined) {
      const [refusals, errors] = [emptyTally(), emptyTally()];
      found = { functionName, handler: operation.name, refusals, errors };
      this.#handlers.set(name, found);
    }
    return found;
  }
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

function shortened(text: string): string {
  return text.length > messageLengthMax ? `${text.slice(0, messageLengthMax)}…` : text;
}
