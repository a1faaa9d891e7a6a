/** Looks into the event loop from outside while it is blocked. */
export interface StallMonitor {
  /** Returns a function that ends the watch. */
  watch(watcher: StallWatcher): () => void;
  /** Ends the process at once: nothing of it runs any more. */
  exit(): void;
}

export interface StallWatcher {
  /**
   * Called about ten times a second, on top of the code that blocks the loop. That code is in the
   * middle of something, and no timer, promise or socket of this thread makes progress.
   */
  stalled(stall: StallSample): void;
  /** The event loop turns again. */
  resumed(): void;
  /** Called on top of the code that ends the process by `process.exit` or an uncaught exception. */
  exiting(exit: ProcessExit): void;
  /** Nothing is watched any more. */
  failed(error: unknown): void;
}

export interface ProcessExit {
  /** Where the exception was made or `process.exit` was called, innermost first. */
  readonly stack: readonly string[];
  /** Has the monitor's own thread run its task, and blocks until it is done, or for a few seconds. */
  runTask(input: unknown): void;
}

export interface StallSample {
  /** Time in which the whole process was suspended does not count. */
  readonly stalledMs: number;
  /** During this stall, the process has used up much of the memory that it had left. */
  readonly isFillingMemory: boolean;
  /** The blocking code, innermost first, as `name (file:line:column)`. */
  stack(): readonly string[];
  /**
   * Has the monitor's own thread run its task. Input and result travel as JSON; the result is
   * `undefined` if the task failed, and is dropped if the stall is over.
   */
  runTask(input: unknown, done: (result: unknown) => void): void;
}
