/**
 * Finds out whether code has caught an error that was thrown into it. Only the process knows, because
 * the promise of an `async` function is out of reach. What the process does about an unhandled
 * rejection stays as it is.
 */
import process from "node:process";
import { noop } from "../../model/empty.ts";
import { setImmediate } from "./unfaked.ts";

/** The watches that have not been stopped, by their errors. */
const watches = new Map<unknown, RejectionWatch>();
/** The watched promises that were reported as unhandled. They may still get a handler. */
const reported = new WeakMap<object, RejectionWatch>();
/** The watch whose code has the event loop to itself, so that any rejection is its own. */
let alone: RejectionWatch | undefined;

export class RejectionWatch {
  /** How many promises are rejected with one of the errors, or with one that it has caused, and have no handler. */
  unhandledCount = 0;
  readonly #errors: object[] = [];

  add(error: object): void {
    if (this.#errors.length === 0) listen();
    watches.set(error, this);
    this.#errors.push(error);
  }

  /** Counts every unhandled rejection from now until `endAlone`. Use it in a step of `afterRejections`. */
  beginAlone(): void {
    if (!watches.has(this)) this.add(this);
    // eslint-disable-next-line @typescript-eslint/no-this-alias -- the process has one listener for all watches
    alone = this;
  }

  endAlone(): void {
    if (alone === this) alone = undefined;
  }

  stop(): void {
    for (const error of this.#errors.splice(0)) watches.delete(error);
    if (watches.size === 0) stopListening();
  }
}

/**
 * Node.js reports unhandled rejections after each callback of its event loop. So those between
 * `step` and the end of this promise come from `step`.
 */
export function afterRejections(step = noop): Promise<void> {
  setImmediate(step);
  return new Promise((resolve) => setImmediate(resolve));
}

function stopListening(): void {
  process.off("unhandledRejection", onUnhandled).off("rejectionHandled", onHandled);
  process.off("uncaughtExceptionMonitor", onUnhandled);
}

/** Each watch listens anew, because the program may have added or removed listeners since the last. */
function listen(): void {
  stopListening();
  // As the only listener, this would keep the process from ending on any unhandled rejection.
  if (process.listenerCount("unhandledRejection") > 0)
    process.on("unhandledRejection", onUnhandled).on("rejectionHandled", onHandled);
  else process.on("uncaughtExceptionMonitor", onUnhandled);
}

function onUnhandled(error: unknown, origin: unknown): void {
  const watch = watches.get(error) ?? watches.get((error as Error | undefined)?.cause) ?? alone;
  if (watch === undefined) return;
  watch.unhandledCount += 1;
  if (typeof origin === "object" && origin !== null) reported.set(origin, watch);
}

function onHandled(promise: object): void {
  const watch = reported.get(promise);
  if (watch !== undefined) watch.unhandledCount -= 1;
}
