/** Types for the task status that `ctx.tasks()` returns. */
import type { ErrorCode } from "../model/error.ts";
import type { Value } from "../model/value.ts";

/** Why a task or an attempt failed; the code is `handler_error` for anything but a `LatticeError`. */
export type TaskError = {
  readonly code: ErrorCode;
  readonly message: string;
  readonly data?: Value;
  /** What the step or the task's code threw. Only the error that `onEnd` gets has this. */
  readonly cause?: TaskErrorCause;
};

/** The recorded properties of an exception. */
export type TaskErrorCause = {
  readonly message: string;
  readonly name?: string;
  readonly code?: string | number;
  readonly status?: string | number;
  readonly statusCode?: string | number;
  readonly type?: string | number;
  readonly cause?: TaskErrorCause;
};

/** A failed task, as listed by `ctx.failedTasks()`. */
export type FailedTaskView = {
  readonly id: string;
  readonly name: string;
  /** When the task was first started, in milliseconds since the epoch. */
  readonly startedAt: number;
  /** When the task ended, in milliseconds since the epoch. */
  readonly failedAt: number;
  readonly error: Pick<TaskError, "code" | "message">;
  /** The step or call that failed. It is absent if the task failed between steps. */
  readonly step?: string;
  /** How the task ended, if only its `onEnd` has failed. A retry then runs only `onEnd`. */
  readonly endedAs?: "done" | "cancelled";
  /** How often the task has been retried. */
  readonly retryCount: number;
  /** Why a retry could do harm. A task with a warning is retried only by force. */
  readonly warning?: string;
};

/** The status of an unfinished task, as listed by `ctx.tasks()`. */
export type TaskView = {
  readonly id: string;
  readonly name: string;
  /** When the task was started, in milliseconds since the epoch. */
  readonly startedAt: number;
  /**
   * What the task is doing. `pending` means that no node runs it yet, and `ending` that only its
   * `onEnd` is left.
   */
  readonly status: "pending" | "running" | "retrying" | "sleeping" | "waiting" | "ending";
  /**
   * The name of the task's current step, sleep or wait. If several are in progress, a step is
   * reported rather than a sleep or wait.
   */
  readonly step?: string;
  readonly attempt?: number;
  /** The last error of the current step, call or `onEnd`, or the code that is missing. */
  readonly lastError?: TaskError;
  /**
   * When the task's current sleep, wait or retry back-off ends, in milliseconds since the epoch.
   */
  readonly wakeAt?: number;
};
