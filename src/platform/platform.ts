import type { LatticeError } from "../model/error.ts";
import type { Random } from "../model/random.ts";

/** The outside world as small interfaces: all other layers use these and nothing else. */
export interface Platform {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly ids: Ids;
  readonly logger: Logger;
  /** `undefined` where the program records no traces. */
  readonly tracer?: Tracer | undefined;
}

/** What only nodes need. */
export interface NodePlatform extends Platform {
  readonly loopDelay: LoopDelay;
  readonly traceIds: TraceIds;
  /** The heap limit in bytes. */
  readonly heapBytesMax: number;
  readonly memory: MemoryGauge;
}

export interface MemoryGauge {
  /** The share of its memory that the process uses now, garbage included: 0 … 1. */
  share(): number;
}

export interface Clock {
  /** Monotonic milliseconds, fractions included, from an arbitrary start. All time-outs use it. */
  now(): number;
  /** Milliseconds since the epoch. May jump, so use it only for dates. */
  wallNow(): number;
  /** How long the event loop has had work so far, in milliseconds. Absent where that is unknown. */
  busyMs?(): number;
}

export interface Timer {
  cancel(): void;
}

export interface Timers {
  /** Runs once, not before `delayMs` (≥ 0) have passed. */
  after(delayMs: number, run: () => void): Timer;
  /** Runs after the present callback of the event loop, before any further I/O event. */
  defer(run: () => void): void;
  /** Runs after pending I/O has been read (`setImmediate`). */
  afterPoll(run: () => void): void;
}

export interface Ids {
  /** A URL-safe unique id of 21 characters. */
  unique(): string;
}

/** Ids of traces and of their spans. */
export interface TraceIds {
  /** @param digits hexadecimal ones, in lower case: a multiple of 8 */
  hex(digits: number): string;
}

/** Records how long the parts of a call take. */
export interface Tracer {
  begin(span: SpanStart): Span;
}

export interface SpanStart {
  readonly name: string;
  /** `client` makes a call that a `server` runs. */
  readonly kind: "client" | "server" | "internal";
  /**
   * The traceparent of the span that it is part of, "" for none; `undefined`: the one in which this
   * code runs.
   */
  readonly parent: string | undefined;
  readonly attributes?: Readonly<Record<string, string | number>>;
}

export interface Span {
  readonly traceparent: string;
  /** What `code` records meanwhile becomes part of this span. */
  run<T>(code: () => T): T;
  /** @param error why it failed */
  end(error?: LatticeError): void;
}

export type LogLevel = "debug" | "info" | "warn" | "error";

export interface Logger {
  readonly level: LogLevel | "silent";
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
  child(fields: Readonly<Record<string, unknown>>): Logger;
}

/** Event-loop delay: how late callbacks run, the sampling resolution already subtracted. */
export interface LoopDelay {
  /** The 99th percentile since the last call, in milliseconds. */
  takeP99(): number;
}
