/**
 * Adds only one listener to each signal, however many calls wait for it. Sharing a signal between
 * many calls is common, but Node.js prints a warning about a leak if there are more than ten
 * listeners.
 */
export class AbortListeners {
  readonly #bySignal = new Map<AbortSignal, Waiting>();

  /**
   * Calls `stop` once when the signal aborts, unless the signal is already aborted.
   * @returns a function that unregisters `stop`, which is safe to call at any time
   */
  add(signal: AbortSignal, stop: () => void): () => void {
    const waiting = this.#bySignal.get(signal) ?? this.#listen(signal);
    waiting.stops.add(stop);
    return () => {
      waiting.stops.delete(stop);
      if (waiting.stops.size > 0 || this.#bySignal.get(signal) !== waiting) return;
      this.#bySignal.delete(signal);
      signal.removeEventListener("abort", waiting.aborted);
    };
  }

  #listen(signal: AbortSignal): Waiting {
    const stops = new Set<() => void>();
    const aborted = (): void => {
      this.#bySignal.delete(signal);
      for (const stop of stops) stop();
    };
    const waiting = { stops, aborted };
    this.#bySignal.set(signal, waiting);
    signal.addEventListener("abort", aborted, { once: true });
    return waiting;
  }
}

interface Waiting {
  readonly stops: Set<() => void>;
  /** The single `abort` listener that is registered on the signal. */
  readonly aborted: () => void;
}
