/**
 * Records why a task cannot go on. Unlike a step, a `task.call` or `onEnd` that is not refused is
 * repeated without limit, and so is the search for missing code.
 */
import type { TaskError } from "../../definition/task-view.ts";
import type { StoredTask } from "./stored-task.ts";

/** A task counts as stuck after this many failures in a row. Further ones are not counted. */
const stuckAfter = 3;

/**
 * Counts a failure of the named call or, without one, of the task's `onEnd` or of its next run. Of
 * several calls that fail in parallel, the first is kept.
 */
export function noteObstacle(task: StoredTask, { code, message }: TaskError, call?: string): void {
  const before = task.obstacle;
  if (call !== undefined && before !== undefined && before.call !== call) return;
  const count = Math.min(stuckAfter, (before?.count ?? 0) + 1);
  if (before?.count === count && before.error.message === message) return;
  const obstacle = { error: { code, message }, count, isOfEnd: task.isEnding };
  task.set("obstacle", call === undefined ? obstacle : { ...obstacle, call });
}

/** Returns the error of a task's call or `onEnd`, if that keeps failing. */
export function stuckReason({ obstacle }: StoredTask): string | undefined {
  return obstacle?.count === stuckAfter ? obstacle.error.message : undefined;
}

/** The error that a task shows while it waits for code, such as "the handler order.book". */
export function missingCodeError(lacks: string): TaskError {
  return { code: "not_found", message: `${lacks} is missing: deploy it, or cancel the task` };
}
