/** The public API of tasks: long-running work that does not block its key and survives crashes. */
import { isPlainObject } from "../model/any-realm.ts";
import type { Value } from "../model/value.ts";
import type { Arguments } from "./calling/operation-types.ts";
import { checkFieldName } from "./checks/names.ts";
import { invalid } from "./checks/options.ts";
import type { Fail, Log } from "./contexts.ts";
import type { Emitter, EventSchemas } from "./events.ts";
import type { FunctionSearcher } from "./search.ts";
import type { FailedTaskView, TaskError } from "./task-view.ts";
import { isTransaction, misplaced } from "./transaction.ts";

/**
 * A `Value`, or an object whose type is an interface. The symbols rule out dates, maps, sets,
 * promises and functions. An object's fields are checked at run time.
 */
export type TaskData =
  | Value
  | {
      // eslint-disable-next-line @typescript-eslint/no-explicit-any -- interfaces match only `any`
      readonly [key: string]: any;
      readonly [Symbol.toPrimitive]?: never;
      readonly [Symbol.toStringTag]?: never;
      readonly [Symbol.hasInstance]?: never;
    };

/** The `tasks` of a function with the events `E`, by name. Each takes the context `C`. */
export type Tasks<E = EventSchemas, C = Task<E>> = Readonly<
  Record<string, (task: C, input: never) => unknown>
>;

/**
 * The context passed to a task. After a crash or a long wait, the task's code runs again from the
 * top. Finished steps, sleeps, waits and calls then return their recorded outcomes, which are
 * looked up by name. So use each name only once, and keep clock reads, randomness and side effects
 * inside steps.
 */
export interface TaskContext<E = EventSchemas, K extends string = string> extends Task<E> {
  /**
   * Resolves at `time`, a `Date` or milliseconds since 1970, or at once if that has passed. Fails
   * with `invalid_argument` for a time more than ten years ahead, one that looks like seconds
   * (1e9 up to 1e10), or a name used twice.
   */
  readonly sleepUntil: (name: string, time: Date | number) => Promise<void>;
  /**
   * Calls one of the key's handlers or queries `K`, and records the outcome under that name. The
   * call takes effect once, and rejects if the handler refuses or throws. The input is wrapped so
   * that a string is never taken for the name of a handler.
   */
  call<R = Value | undefined>(
    this: void,
    handler: K,
    options?: { readonly input: TaskData | undefined },
  ): Promise<R>;
  /** Records the call under a `name` of its own, so that a task can call a handler again. */
  call<R = Value | undefined>(
    this: void,
    name: string,
    handler: string,
    input?: TaskData,
  ): Promise<R>;
}

/** The part of a `TaskContext` that does not depend on the names of its function's handlers. */
export interface Task<E = EventSchemas> {
  /** The task's id, as returned by `ctx.start`. */
  readonly id: string;
  /** The key of the entity that started the task. */
  readonly key: string;
  readonly log: Log;
  /**
   * Runs `run` until it succeeds, and records its result, a value of at most 1 MiB. Rejects with a
   * `LatticeError` after the last attempt: `indeterminate` if a crash left that attempt's outcome
   * unknown.
   * @example
   * ```ts
   * import { defineFunction } from "latticework";
   *
   * const monitor = defineFunction({
   *   state: {},
   *   tasks: {
   *     probe: (task, url: string) =>
   *       task.step("fetch", async ({ signal }) => (await fetch(url, { signal })).status),
   *   },
   *   handlers: { check: (ctx) => ctx.start("probe", "https://example.org") },
   * });
   * ```
   */
  readonly step: <R>(
    name: string,
    run: (step: Step<E>) => R,
    options?: StepOptions,
  ) => Promise<Awaited<R>>;
  /**
   * Resolves after `ms` milliseconds, even across crashes, or at once if `ms` is negative. Fails
   * with `invalid_argument` for more than ten years, or a name used twice.
   */
  readonly sleep: (name: string, ms: number) => Promise<void>;
  /**
   * Resolves with the data of `ctx.notify(id, name, data)`, even if it was sent earlier, or with
   * `undefined` after `timeoutMs`. Fails with `invalid_argument` for a name used twice.
   */
  readonly waitFor: <D = Value>(name: string, options?: WaitOptions) => Promise<D | undefined>;
  /**
   * Calls a handler or query on the task's own key. The call takes effect once, even if the task is
   * replayed. Rejects if the handler or query refuses or throws.
   */
  call<R = Value | undefined>(
    this: void,
    name: string,
    handler: string,
    input?: TaskData,
  ): Promise<R>;
  /**
   * Throws an error with the given code. Inside a step, it also prevents the step from being
   * retried.
   */
  readonly fail: Fail;
}

/**
 * The context passed to one attempt of a task's step. Events that it emits are committed within 50
 * ms, even if the attempt later fails.
 */
export interface Step<E = EventSchemas> extends Emitter<E>, FunctionSearcher {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * A key by which outside services can recognize retries: 32 hexadecimal digits, the same in all
   * attempts of this step.
   */
  readonly idempotencyKey: string;
  /** Aborted when the task is cancelled, the attempt times out, or another node has taken over. */
  readonly signal: AbortSignal;
}

export interface StepOptions {
  /**
   * The maximum number of attempts, 1 … 1,000, including any that a crash interrupts. With 1 the
   * step runs at most once.
   * @default 5
   */
  readonly attempts?: number | undefined;
  /**
   * The longest wait before the second attempt, in milliseconds. It doubles with each further
   * attempt, up to five times.
   * @default 1,000
   */
  readonly backoffMs?: number | undefined;
  /**
   * The time limit of one attempt in milliseconds, after which it fails with `deadline_exceeded`.
   * @default no limit
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Gets what an attempt threw, if attempts are left. Return `false` to fail the step now, a positive
   * number to wait that many milliseconds, or anything else for the usual back-off.
   * @default every error is retried
   */
  readonly retry?: ((error: unknown, attempt: number) => boolean | number | undefined) | undefined;
  /**
   * Of all steps that pass the same `group` and `limit`, at most `limit` run at once on a node. The
   * others wait in order, which counts against neither `attempts` nor `timeoutMs`.
   * @default no limit
   */
  readonly concurrency?: { readonly group: string; readonly limit: number } | undefined;
}

export interface WaitOptions {
  /** How many milliseconds to wait for the notification, 1 … ten years. @default no limit */
  readonly timeoutMs?: number | undefined;
}

/**
 * The members that `ctx` has when a function declares the tasks `T`. They take effect when the run
 * commits.
 */
export interface TaskStarter<T> {
  /**
   * Starts a task, unless one with the same `id` is under way.
   * @returns the task's id
   * @throws LatticeError `not_found` for an unknown name, `invalid_argument` for an `onEnd` that is not
   *   `internal`, `too_large` beyond 256 tasks in one run,
   *   `overloaded` beyond 256 tasks of this key
   * @example
   * ```ts
   * import { crdt, defineFunction, internal } from "latticework";
   *
   * const trial = defineFunction({
   *   state: { expired: crdt.flag() },
   *   tasks: { wait: (task, days: number) => task.sleep("trial", days * 86_400_000) },
   *   handlers: {
   *     begin: (ctx) => ctx.start("wait", 30, { onEnd: "expire" }),
   *     expire: internal((ctx) => ctx.state.expired.enable()),
   *   },
   * });
   * ```
   */
  readonly start: <N extends keyof T & string>(name: N, ...rest: StartArguments<T[N]>) => string;
  /**
   * Resolves a task's `waitFor(name)` with `data`, or with `null` if there is none.
   * @returns false if no such task is under way, or it was already notified under this name
   * @throws LatticeError `too_large` for oversized data, `overloaded` if the key's task records are
   *   full
   */
  notify(this: void, id: string, name: string, data?: TaskData): boolean;
  /**
   * Cancels a task and aborts its running steps, without undoing their effects. Returns whether the
   * task was in progress.
   */
  readonly cancelTask: (id: string) => boolean;
}

/** What the `ctx` of a query or handler knows of failed tasks. */
export interface FailedTaskReader {
  /** Returns this entity's failed tasks, the oldest failure first. */
  readonly failedTasks: () => readonly FailedTaskView[];
}

/** What the `ctx` of a handler can do with failed tasks, if its function has tasks. */
export interface FailedTaskControls extends FailedTaskReader {
  /**
   * Resumes the last failed task with this id from the step that failed. Its `onEnd` runs again
   * when it ends. Returns `false` if there is none, or if a task with this id has not ended.
   * From its second retry on, the task backs off, for at most a minute after its failure.
   * @throws LatticeError `failed_precondition` if the task has a `warning` and `force` is not set;
   *   `overloaded` if the key has too many tasks; `unavailable` without a majority
   */
  readonly retryTask: (id: string, options?: { readonly force?: boolean }) => boolean;
  /**
   * Deletes the last failed task with this id, so that it cannot be retried. Returns whether there
   * was one.
   * @throws LatticeError `unavailable` without a majority
   */
  readonly discardTask: (id: string) => boolean;
}

/** What `ctx.start` takes after the name of the task `F`. */
export type StartArguments<F> =
  Arguments<F> extends []
    ? [input?: null, options?: StartOptions]
    : [] extends Arguments<F>
      ? [input?: Arguments<F>[0], options?: StartOptions]
      : [input: Arguments<F>[0], options?: StartOptions];

/**
 * The task types visible to handlers: `T` if it has been inferred, otherwise untyped tasks with the
 * names `N`. TypeScript infers from top to bottom, so it knows only the names of tasks declared
 * below the handlers.
 */
export type KnownTasks<N extends string, T> = string extends keyof T
  ? Record<N, (task: never, input?: unknown) => unknown>
  : T;

export interface StartOptions {
  /** The task's id, 1 … 128 characters. @default a unique id */
  readonly id?: string | undefined;
  /** The name of an `internal` handler to call once when the task ends, with a `TaskEnd` as its input. */
  readonly onEnd?: string | undefined;
}

/** The input of an `onEnd` handler, for a task with the result `R`. */
export type TaskEnd<R = Value | undefined> = { readonly id: string; readonly name: string } & (
  | { readonly status: "done"; readonly result: R; readonly error?: undefined }
  | { readonly status: "failed"; readonly result?: undefined; readonly error: TaskError }
  | { readonly status: "cancelled"; readonly result?: undefined; readonly error?: undefined }
);

/** Validates the `tasks` of a definition. @throws LatticeError `invalid_argument` */
export function checkTasks(tasks: unknown = {}): Tasks {
  if (!isPlainObject(tasks)) {
    throw invalid("defineFunction", "tasks must be a plain object of functions by name");
  }
  for (const [name, run] of Object.entries(tasks)) {
    checkFieldName(name, "task");
    if (typeof run !== "function")
      throw invalid("defineFunction", `task ${name} is not a function`);
    if (isTransaction(run)) throw misplaced();
  }
  return Object.freeze({ ...tasks }) as Tasks;
}
