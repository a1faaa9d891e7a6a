/**
 * The `ctx` of handlers and queries. A query's context shows state but cannot change
 * it; `now`, `random` and `sleep` exist so that functions can be replayed in the simulator. Once
 * the run is aborted, every use of the context throws `cancelled`. After a run that ended by itself, as
 * in `afterCommit`, `key`, `caller`, `callId`, `log`, `trace`, `now` and `random` still work. Members can be
 * destructured: `({ state, send }, input) => …`.
 */
import type { Value } from "../model/value.ts";
import type { AskHandle } from "./calling/ask-handle.ts";
import type { ComputeOptions } from "./compute-options.ts";
import type { EventOf } from "./events.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { Live, Shape, View } from "./kinds.ts";
import type { Sender } from "./calling/sender.ts";
import type { TaskView } from "./task-view.ts";
import type { PresenceOptions, ScheduleOptions, TimerView } from "./timers.ts";

export interface QueryContext<S> {
  /** The key of this instance of the function. */
  readonly key: string;
  /** The state to read. */
  readonly state: View<S>;
  readonly caller: Caller;
  /** Aborted when the call is cancelled or its deadline passes. */
  readonly signal: AbortSignal;
  readonly log: Log;
  /** The trace context of this run: pass it on to services that you call. */
  readonly trace: Trace;
  /** Milliseconds since the epoch, by the cluster's clock, which is never set back. */
  readonly now: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /**
   * A handle to call another entity and wait for the result inside this run. What the other entity
   * did stays, even if this run fails. Meanwhile a handler keeps its own entity locked; a query can
   * only call queries.
   */
  readonly get: <F extends AnyFunction>(target: F, key: string) => AskHandle<F>;
  /**
   * Refuses the call: the caller gets the code, message and data, and no change of the handler
   * takes effect.
   */
  readonly fail: Fail;
  /** The timers of this entity, the next one first. */
  readonly timers: () => readonly TimerView[];
  /** The tasks of this entity that have not ended, the oldest first. */
  readonly tasks: () => readonly TaskView[];
  /**
   * Runs the default export of a module in a thread beside the event loop, and resolves with its
   * result. For work that would block the node for more than a few milliseconds. Input and result
   * are values of at most 1 MiB encoded. Meanwhile a handler keeps its entity locked. If the call
   * is cancelled or its deadline passes, the thread is terminated. Rejects with what the function
   * threw, or with `invalid_argument` if the module has no such function, `deadline_exceeded` after
   * `timeoutMs`, `overloaded` if too many runs wait for a thread.
   *
   * @param module URL of the compiled module: `new URL("./price.js", import.meta.url)`
   */
  readonly compute: <R = Value | undefined>(
    module: URL | string,
    input?: Value,
    options?: ComputeOptions,
  ) => Promise<R>;
}

export interface HandlerContext<S> extends Omit<QueryContext<S>, "state"> {
  /** The state to read and change. All changes of a run take effect together, or none does. */
  readonly state: Live<S>;
  /**
   * Identifies this call to outside services, as an idempotency key: 32 hexadecimal digits. It is the
   * same when the handler runs again after a crash, and differs between calls. `undefined` where a
   * second run cannot be recognized: in calls without protection, and in functions without state
   * unless the call was sent.
   */
  readonly callId: string | undefined;
  /**
   * Calls another entity after this run has taken effect, and retries until it answers. The normal
   * way for functions to talk to each other. A run that throws sends nothing.
   */
  readonly send: <F extends AnyFunction>(target: F, key: string) => Sender<F>;
  /**
   * Another key to read and change in this run: all keys change, or none does. It must have the same
   * `{tag}` as this key, both functions need `whenSplit: "refuse"`, and the handler must be synchronous.
   *
   * @throws LatticeError `invalid_argument` if they do not; `aborted`, which is retried, while a handler
   *   that awaits something holds that key
   */
  readonly transact: <F extends AnyFunction>(target: F, key: string) => Transacted<F>;
  /**
   * Runs a handler of this entity later, by its name. The timer is kept with the state and its
   * copies, so it survives crashes, and its handler takes effect once. A run that throws schedules
   * nothing. While no node can run it, the timer waits; a periodic one then runs once for all
   * missed periods.
   *
   * @returns the timer's id
   * @throws LatticeError `not_found` for a name that is no handler, `overloaded` beyond 256 timers
   */
  readonly schedule: (handler: string, when: ScheduleOptions, input?: Value) => string;
  /**
   * Runs a handler of this entity once, when the client that made this call has gone: a timer that
   * waits while the client is connected to any node. The same handler and input for the same client
   * replace the earlier ones.
   *
   * @returns the timer's id
   * @throws LatticeError `failed_precondition` if the call does not say which client made it,
   *   `overloaded` beyond 4,096 of them
   */
  readonly whileConnected: (handler: string, input?: Value, options?: PresenceOptions) => string;
  /**
   * Subscribes this entity to the events of another, until it unfollows, is deleted or expires. They go
   * to the handlers that `follows` names by `on(event, "handler")`. Resolves when the source knows: no
   * later event is missed.
   *
   * @throws LatticeError `unavailable` without a majority
   */
  readonly follow: (source: AnyFunction, key: string) => Promise<void>;
  /** Ends that: no handler runs for it after this one. Returns whether it followed. */
  readonly unfollow: (source: AnyFunction, key: string) => boolean;
  /** Cancels a timer. Returns whether there was one with this id. */
  readonly cancelTimer: (id: string) => boolean;
  /**
   * Deletes this entity: its state becomes empty and its timers and tasks are gone. Later changes in the same
   * run create it again. A delete wins over changes made meanwhile on the other side of a network
   * partition. Calls are still remembered, so a retry of an earlier call does not bring anything
   * back.
   */
  readonly delete: () => void;
  /**
   * The entity expires so many milliseconds from now, 0 … ten years, instead of when it would have:
   * then it begins anew, and nobody sees its state. `Infinity` keeps it for ever. Later changes leave
   * that as it is, unless `ttlMs` gives it more time.
   */
  readonly expireIn: (ms: number) => void;
  /** Resolves after `ms` (≥ 0) milliseconds. Meanwhile the entity stays locked. */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Sends a value to those who are reading this key's `broadcasts()`, once the run has taken effect.
   * It is neither stored nor copied, so each gets it at most once. A run that throws sends nothing.
   * @throws LatticeError `too_large` above 64 KiB, or beyond 256 in one run
   */
  readonly broadcast: (data: Value) => void;
  /**
   * Runs `run` once the change is committed and answered, for side effects. Not retried: it is lost
   * if the node crashes. It cannot use `ctx.state`: read what it needs beforehand.
   */
  readonly afterCommit: (run: () => void | Promise<void>) => void;
}

/** A key of the function `F` in a transaction. Its members are like those of `ctx`. */
export interface Transacted<F extends AnyFunction> {
  readonly key: string;
  readonly state: Live<F["state"]>;
  readonly emit: <N extends Exclude<EventOf<F>["type"], "gap">>(
    name: N,
    data: Extract<EventOf<F>, { readonly type: N }>["data"],
  ) => void;
  readonly delete: () => void;
}

/** The `ctx` of queries of a function without state. */
export type StatelessQueryContext = Pick<
  QueryContext<Shape>,
  "key" | "caller" | "signal" | "log" | "trace" | "now" | "random" | "get" | "fail" | "compute"
>;

/**
 * The `ctx` of handlers of a function without state. Nothing is committed, so there is no state to
 * change and no outbox for `send`.
 */
export type StatelessContext = StatelessQueryContext &
  Pick<HandlerContext<Shape>, "sleep" | "callId">;

/** Ends the run at once, by throwing. */
export type Fail = (code: RefusalCode, message: string, data?: Value) => never;

/** Who made the call, as far as known. */
export type Caller = (
  | /** `id` is "" for a call that is not protected against running twice. */
    { readonly type: "client"; readonly id: string }
  | {
      readonly type: "function";
      readonly functionName: string;
      readonly key: string;
    }
  /**
   * A timer of this entity that was due `at`, in milliseconds since the epoch; the `id` is "" for
   * `onExpire`.
   */
  | { readonly type: "timer"; readonly id: string; readonly at: number }
) & {
  /**
   * On whose behalf: the principal of the client whose call this is, or that led to it by `ctx.get`,
   * `ctx.send` or a timer. Absent without authentication.
   */
  readonly principal?: string;
};

/** The codes that handlers and queries can refuse with. All others are reserved for the system. */
export type RefusalCode = (typeof refusalCodes)[number];

export const refusalCodes = [
  "invalid_argument",
  "not_found",
  "already_exists",
  "failed_precondition",
  "unauthenticated",
  "permission_denied",
] as const;

/**
 * One run's span in a W3C trace context (https://www.w3.org/TR/trace-context/). Its parent is the
 * caller's span: the one given by `.with({ traceparent })`, or that of the run which asked or sent.
 */
export interface Trace {
  /** 32 hexadecimal digits: id of the whole trace, which log lines of all its runs include. */
  readonly traceId: string;
  /** 16 hexadecimal digits: id of this run. Another attempt of the same call has another one. */
  readonly spanId: string;
  /** Both as a `traceparent` header, with the flags of the trace. */
  readonly traceparent: string;
}

/** Writes to the node's log, with function, key, operation, call and trace id added. */
export interface Log {
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}
