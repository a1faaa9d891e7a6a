/** Keeps the process alive through uncaught exceptions and unwanted calls of `process.exit`. */

export interface ExitGuard {
  /**
   * Decides whether to block a call of `process.exit`. `call` is an error whose stack shows the
   * caller. If this returns true, `process.exit` throws that error instead of exiting.
   */
  readonly refuses: (call: Error) => boolean;
  /** Called with each error that would otherwise have ended the process. */
  readonly survived: (error: unknown) => void;
}

const guards = new Set<ExitGuard>();
const refusals = new WeakSet<Error>();
let isExitWrapped = false;
let isHandlingException = false;

/** Whether listeners of `uncaughtException` must leave the process running. */
export function isExitGuarded(): boolean {
  return guards.size > 0;
}

/** Installs a guard that keeps the process from exiting, and returns a function that removes it. */
export function guardExit(guard: ExitGuard): () => void {
  if (!isExitWrapped) wrapExit();
  if (guards.size === 0) process.prependListener("uncaughtException", onException);
  guards.add(guard);
  return () => {
    guards.delete(guard);
    if (guards.size === 0) process.off("uncaughtException", onException);
  };
}

function onException(error: Error): void {
  isHandlingException = true;
  queueMicrotask(() => (isHandlingException = false));
  if (!refusals.has(error)) for (const guard of guards) guard.survived(error);
}

function wrapExit(): void {
  isExitWrapped = true;
  const exit = process.exit.bind(process);
  process.exit = (...code) => {
    const call = new Error(`process.exit(${code.join()}) was called`);
    const refusing = [...guards].filter((guard) => guard.refuses(call));
    if (refusing.length === 0) return exit(...code);
    // Node.js ends the process if a listener of `uncaughtException` throws.
    if (isHandlingException) return undefined as never;
    for (const guard of refusing) guard.survived(call);
    refusals.add(call);
    throw call;
  };
}
