/** What `ctx.tasks()` shows of a task. */
import type { ErrorCode } from "../model/error.ts";
import type { Value } from "../model/value.ts";

/** Why a task or an attempt failed; the code is `handler_error` for anything but a `LatticeError`. */
export type TaskError = {
  readonly code: ErrorCode;
  readonly message: string;
  readonly data?: Value;
};

/** A task that has not ended. */
export type TaskView = {
  readonly id: string;
  readonly name: string;
  /** Milliseconds since the epoch. */
  readonly startedAt: number;
  /** `pending`: no node runs it yet. `ending`: only its `onEnd` is left. */
  readonly status: "pending" | "running" | "retrying" | "sleeping" | "waiting" | "ending";
  /** The step, sleep or wait that it is in; of several, a step. */
  readonly step?: string;
  readonly attempt?: number;
  /** Of that step's last failed attempt. */
  readonly lastError?: TaskError;
  /** When the sleep, the wait or the back-off ends. */
  readonly wakeAt?: number;
};
