/**
 * Finds out whether code has caught an error that was thrown into it. Only the process knows, because
 * the promise of an `async` function is out of reach. What the process does about an unhandled
 * rejection stays as it is.
 */
import process from "node:process";
import { setImmediate } from "./unfaked.ts";

/** The watches that have not been stopped, by their errors. */
const watches = new Map<unknown, RejectionWatch>();
/** The watched promises that were reported as unhandled. They may still get a handler. */
const reported = new WeakMap<object, RejectionWatch>();

export class RejectionWatch {
  /** How many promises are rejected with one of the errors, and have no handler. */
  unhandledCount = 0;
  readonly #errors: object[] = [];

  add(error: object): void {
    if (watches.size === 0) listen();
    watches.set(error, this);
    this.#errors.push(error);
  }

  stop(): void {
    for (const error of this.#errors.splice(0)) watches.delete(error);
    if (watches.size > 0) return;
    process.off("unhandledRejection", onUnhandled).off("rejectionHandled", onHandled);
    process.off("uncaughtExceptionMonitor", onUnhandled);
  }
}

/** Node.js reports unhandled rejections before its event loop goes on. */
export function afterRejections(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function listen(): void {
  // As the only listener, this would keep the process from ending on any unhandled rejection.
  if (process.listenerCount("unhandledRejection") > 0)
    process.on("unhandledRejection", onUnhandled).on("rejectionHandled", onHandled);
  else process.on("uncaughtExceptionMonitor", onUnhandled);
}

function onUnhandled(error: unknown, origin: unknown): void {
  const watch = watches.get(error);
  if (watch === undefined) return;
  watch.unhandledCount += 1;
  if (typeof origin === "object" && origin !== null) reported.set(origin, watch);
}

function onHandled(promise: object): void {
  const watch = reported.get(promise);
  if (watch !== undefined) watch.unhandledCount -= 1;
}
