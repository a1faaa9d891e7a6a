/** The types of the views of tasks. Times are milliseconds since the epoch. */

/**
 * What a task is doing, the most urgent first. A `stuck` task lacks code or needs a handler that
 * keeps failing. A `waiting` one sleeps or waits for a notification. Between two attempts of a step,
 * a task counts as `running`.
 */
export const taskStatuses = ["failed", "stuck", "running", "waiting"] as const;
export type TaskStatus = (typeof taskStatuses)[number];

/** What an operator can do with a failed task. */
export type TaskAction = "retry" | "discard";

/** The maximum page size (`limit`) when listing tasks. */
export const tasksPageMax = 500;

/** One page of the tasks that match a filter. The counts cover all pages. */
export interface TasksView {
  /** The number of matching tasks, including those hidden from the requester. */
  readonly count: number;
  /** The number of tasks omitted because the requester may not list their keys. */
  readonly hiddenCount: number;
  readonly kinds: readonly TaskKindView[];
  /** The commonest errors of the matching tasks, the most frequent first. */
  readonly errors: readonly CommonErrorView[];
  /** The tasks on this page, oldest first. */
  readonly tasks: readonly ListedTaskView[];
  /** The cursor to pass as `after` for the next page. Absent on the last page. */
  readonly next?: string | undefined;
  /** The number of partitions left out because their primary did not report or has no majority. */
  readonly missingPartitions: number;
  readonly notReported: readonly string[];
}

/** The number of tasks with one function and name, by status. */
export interface TaskKindView extends Readonly<Record<TaskStatus, number>> {
  readonly function: string;
  readonly name: string;
  /** How many of the failed tasks their `onEnd` has handled, if any. Lists of tasks leave it out. */
  readonly handled?: number;
}

/** The error of a task or step. Its message is absent if the requester may not see it. */
export interface TaskErrorView {
  readonly code: string;
  readonly message?: string | undefined;
}

/** An error that tasks of one kind share. Words with digits may differ between their messages. */
export interface CommonErrorView extends TaskErrorView {
  readonly function: string;
  readonly name: string;
  readonly count: number;
}

export interface ListedTaskView {
  readonly function: string;
  readonly key: string;
  /** The id that `ctx.start` returned. Failed tasks may share it with a later task. */
  readonly id: string;
  /** Identifies this task among those with the same id. Routes accept it in place of the id. */
  readonly token: string;
  readonly name: string;
  readonly status: TaskStatus;
  readonly startedAt: number;
  /** The current step, sleep or wait, or the step that failed. */
  readonly step?: string | undefined;
  readonly attempt?: number | undefined;
  readonly wakeAt?: number | undefined;
  readonly failedAt?: number | undefined;
  /** Why the task failed or is stuck, or else the error of its step's last attempt. */
  readonly error?: TaskErrorView | undefined;
  /** Whether a retry could do harm, so that it must be forced. */
  readonly needsForce?: boolean | undefined;
}

/** One task with its records. Input and results are absent if the requester may not read state. */
export interface TaskDetailView extends ListedTaskView {
  /** The input for display: possibly truncated JSON, the size of a large input, or "" for none. */
  readonly input?: string | undefined;
  /** The handler that runs when the task ends, or "" for none. */
  readonly onEnd: string;
  readonly retryCount: number;
  /** Why a retry must be forced. */
  readonly warning?: string | undefined;
  /** The cluster's time when the task was read. */
  readonly now: number;
  readonly stepCount: number;
  /** The task's latest steps, calls and waits, oldest first. */
  readonly steps: readonly StepView[];
}

/** A step, call or wait. It has no times if it was recorded before format 10. */
export interface StepView {
  readonly name: string;
  readonly kind?: "step" | "sleep" | "wait" | "call" | undefined;
  readonly state: "running" | "retrying" | "sleeping" | "waiting" | "done" | "failed";
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | undefined;
  readonly attempts?: number | undefined;
  /** When the sleep, wait or back-off ends. */
  readonly until?: number | undefined;
  /** The result for display, like the task's input. */
  readonly result?: string | undefined;
  /** The error of the last failed attempt, even if a later one succeeded. */
  readonly error?: TaskErrorView | undefined;
  /** What a failed step threw, and its causes, outermost first. Only operators see them. */
  readonly causes?: readonly string[];
}

/** One step of retrying or discarding all failed work that matches a filter. */
export interface SweepProgress {
  /** The number of items retried or discarded so far. */
  readonly count: number;
  readonly total: number;
  /** The number of tasks left alone because their retry must be forced. */
  readonly needForceCount: number;
  /** The number of tasks whose key refused, for example because their id is in use again. */
  readonly refusedCount: number;
  /** The number of tasks and messages whose key did not answer. */
  readonly unreachedCount: number;
  /** The first reasons why work may be left. Only the last step has this list. */
  readonly problems?: readonly string[];
}
