/** The maximum number of computations that may wait for a thread. */
export const computeQueueMax = 256;

/** Runs a module's default export on a worker thread, off the event loop. */
export interface Compute {
  /**
   * Runs a module's function on a thread, and resolves to its encoded result (empty for
   * `undefined`). Rejects with what the function threw, or with a LatticeError: `invalid_argument`
   * if the function is missing or its result cannot be encoded, `too_large`, `overloaded` or
   * `unavailable`. If the signal aborts, stops the thread and then rejects with the signal's
   * reason.
   */
  run(run: ComputeRun): Promise<Uint8Array>;
}

export interface ComputeRun {
  /** The `file:` URL of the module whose default export is called. */
  readonly module: string;
  /** The function's encoded argument. Empty if there is none. */
  readonly input: Uint8Array;
  readonly signal: AbortSignal;
  /** Called when the computation leaves the queue and gets a worker thread. */
  readonly onBegin?: () => void;
}
