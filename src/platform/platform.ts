import type { LatticeError } from "../model/error.ts";
import type { Random } from "../model/random.ts";

/**
 * The host's services, such as time, randomness and logging. All other layers access them only
 * through these interfaces.
 */
export interface Platform {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly ids: Ids;
  readonly logger: Logger;
  /** The tracer, or `undefined` if the program records no traces. */
  readonly tracer?: Tracer | undefined;
}

/** The platform with the additional services that nodes need and clients do not. */
export interface NodePlatform extends Platform {
  readonly loopDelay: LoopDelay;
  readonly traceIds: TraceIds;
  /** The heap limit in bytes. */
  readonly heapBytesMax: number;
  readonly memory: MemoryGauge;
}

export interface MemoryGauge {
  /**
   * The fraction of its memory limit that the process uses, including uncollected garbage: 0 … 1.
   */
  share(): number;
}

export interface Clock {
  /** Monotonic milliseconds, fractions included, from an arbitrary start. All time-outs use it. */
  now(): number;
  /** Milliseconds since the epoch. May jump, so use it only for dates. */
  wallNow(): number;
  /**
   * The total time that the event loop has been busy, in milliseconds. Absent on platforms that
   * cannot measure it.
   */
  busyMs?(): number;
  /** A count that rises whenever the event loop accepts a connection. Absent on platforms without servers. */
  acceptedCount?(): number;
}

export interface Timer {
  cancel(): void;
}

export interface Timers {
  /** Calls `run` once, no earlier than `delayMs` (≥ 0) from now. */
  after(delayMs: number, run: () => void): Timer;
  /** Calls `run` after the current event-loop callback, before any further I/O event. */
  defer(run: () => void): void;
  /** Calls `run` after pending I/O has been read (`setImmediate`). */
  afterPoll(run: () => void): void;
  /** Keeps a virtual clock from moving until a promise from outside it has settled. Real timers need not have this. */
  standStill?(promise: Promise<void>): Promise<void>;
}

export interface Ids {
  /** A URL-safe unique id of 21 characters. */
  unique(): string;
}

/** Generates trace ids and span ids. */
export interface TraceIds {
  /** Returns a random id in lower-case hexadecimal. `digits` must be a multiple of 8. */
  hex(digits: number): string;
}

/** Creates tracing spans, which record how long each step of a call takes. It never throws. */
export interface Tracer {
  begin(span: SpanStart): Span;
}

export interface SpanStart {
  readonly name: string;
  /** The OpenTelemetry span kind: `client` for making a call, `server` for running one. */
  readonly kind: "client" | "server" | "internal";
  /** The parent span's traceparent. "" starts a new trace, and `undefined` uses the active span. */
  readonly parent: string | undefined;
  readonly attributes?: Readonly<Record<string, string | number>>;
}

export interface Span {
  /** A valid traceparent, or "" if the tracer has given the span no valid ids. */
  readonly traceparent: string;
  /** Runs `code` with this span active, so that the spans it starts become children. */
  run<T>(code: () => T): T;
  /** Ends the span, and marks it as failed if `error` is given. */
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

/** Measures event-loop delay: how late callbacks run, minus the sampling resolution. */
export interface LoopDelay {
  /** The 99th percentile of the event-loop delay since the last call, in milliseconds. */
  takeP99(): number;
  /**
   * The longest time, in milliseconds, that input which is read at the monotonic time `now` may have
   * waited because the process stalled. It is 0 if there was no stall.
   * @param timeoutMs the timeout of the call that is read; shorter ones make the measurement finer
   */
  unreadMs?(now: number, timeoutMs?: number): number;
}
