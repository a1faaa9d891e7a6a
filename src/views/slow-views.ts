/** The types of the view of the slowest recent calls. */

/** The calls that spent the most time in each phase, slowest first. A call can be in several lists. */
export interface SlowView {
  readonly running: readonly SlowCallView[];
  readonly queued: readonly SlowCallView[];
  readonly copies: readonly SlowCallView[];
  /** Nodes that did not answer, or run a version without this report. */
  readonly notReported: readonly string[];
}

export interface SlowCallView {
  /** When the call ended. */
  readonly at: number;
  readonly node: string;
  readonly function: string;
  /** Absent if the requester may not see the key. */
  readonly key?: string | undefined;
  readonly handler: string;
  readonly queuedMs: number;
  /** The time in the handler, including everything that it awaited. */
  readonly runningMs: number;
  /** The time spent waiting for copies to confirm what the call wrote or read. */
  readonly copiesMs: number;
  /** Whether `runningMs` covers several calls that were timed together. */
  readonly isTimeShared: boolean;
  /** "ok", or the code of the call's error. */
  readonly outcome: string;
}
