/** Types for the task status that `ctx.tasks()` returns. */
import type { ErrorCode } from "../model/error.ts";
import type { Value } from "../model/value.ts";

/** Why a task or an attempt failed; the code is `handler_error` for anything but a `LatticeError`. */
export type TaskError = {
  readonly code: ErrorCode;
  readonly message: string;
  readonly data?: Value;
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
  /** The error of the current step's last failed attempt. */
  readonly lastError?: TaskError;
  /**
   * When the task's current sleep, wait or retry back-off ends, in milliseconds since the epoch.
   */
  readonly wakeAt?: number;
};
