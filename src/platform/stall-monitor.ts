/** Inspects the event loop from another thread while the loop is blocked. */
export interface StallMonitor {
  /** Starts reporting event-loop stalls to `watcher`. Returns a function that stops reporting. */
  watch(watcher: StallWatcher): () => void;
  /**
   * Calls `listener` ten times a second, when the monitor wakes the event loop anyway. Returns a
   * function that ends this.
   */
  onHeartbeat(listener: () => void): () => void;
  /**
   * Loads the task module now, because during a stall the machine may be too busy. Without this
   * call, the first task loads it.
   */
  prepareTasks(): void;
  /** Ends the process immediately, without running exit listeners or any other code. */
  exit(): void;
}

export interface StallWatcher {
  /**
   * Called about ten times a second during a stall, by interrupting the blocking code at an
   * arbitrary point. No timer, promise or socket of this thread makes progress meanwhile.
   */
  stalled(stall: StallSample): void;
  /** Called when the event loop runs again after a stall. */
  resumed(): void;
  /** Called synchronously when `process.exit` or an uncaught exception is ending the process. */
  exiting(exit: ProcessExit): void;
  /** Called when the monitor itself has failed. No further stalls are reported. */
  failed(error: unknown): void;
}

export interface ProcessExit {
  /** The stack frames of the uncaught exception or the `process.exit` call, innermost first. */
  readonly stack: readonly string[];
  /**
   * Passes `input` to the task module that the stall monitor was created with, which runs on the
   * watchdog thread. Blocks until the task ends, for at most a few seconds.
   */
  runTask(input: unknown): void;
}

export interface StallSample {
  /** How long the event loop has been blocked, excluding time when the process was suspended. */
  readonly stalledMs: number;
  /** Whether the process has used up much of its remaining memory during this stall. */
  readonly isFillingMemory: boolean;
  /** The stack frames of the blocking code, innermost first, as `name (file:line:column)`. */
  stack(): readonly string[];
  /**
   * Passes `input` to the task module that the stall monitor was created with, which runs on the
   * watchdog thread. Input and result are transferred as JSON. `done` gets the result, or
   * `undefined` if the task failed. It is not called if the event loop has resumed by then.
   */
  runTask(input: unknown, done: (result: unknown) => void): void;
}
