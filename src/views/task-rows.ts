/** Formats the views of tasks as rows and sentences for the command line and the console. */
import { hidden, notReportedNotes, uncoveredNotes, withoutLabel } from "./failure-rows.ts";
import type { Row, TimeText } from "./rows.ts";
import { sum } from "./sum.ts";
import type {
  CommonErrorView,
  ListedTaskView,
  StepView,
  TaskErrorView,
  TaskKindView,
  SweepProgress,
  TasksView,
} from "./task-views.ts";
import type { Remark } from "./views.ts";
import { counted, durationText, printable, shortened } from "./wording.ts";

/** How many kinds of tasks a remark names. */
const namedMax = 3;
const valueLengthMax = 500;

/** The warning that an operator must confirm before a retry is forced. */
export const forceWarning =
  "A forced retry may rely on steps that a task has undone, or repeat work that has taken effect.";

export function kindRow(kind: TaskKindView): Row {
  const { name, failed, stuck, running, waiting } = kind;
  return { function: kind.function, task: printable(name), failed, stuck, running, waiting };
}

export function commonErrorRow(error: CommonErrorView): Row {
  const { count, name } = error;
  return { tasks: count, function: error.function, task: printable(name), error: errorText(error) };
}

export function listedTaskRow(task: ListedTaskView, timeText: TimeText): Row {
  const { key, id, name, status, startedAt, step = "", wakeAt, error } = task;
  return {
    key: printable(`${task.function}/${key}`),
    id: printable(id),
    task: printable(name),
    started: timeText(startedAt),
    status: task.needsForce === true ? `${status}, needs force` : status,
    step: printable(step),
    until: wakeAt === undefined ? "" : timeText(wakeAt),
    error: errorText(error, `task ${name}, step ${step}`),
  };
}

export function stepRow(step: StepView, timeText: TimeText): Row {
  const { name, state, startedAt, attempts = "", until, result = hidden, error } = step;
  return {
    step: printable(name),
    state,
    started: startedAt === undefined ? "" : timeText(startedAt),
    took: tookText(step),
    attempts,
    until: until === undefined ? "" : timeText(until),
    outcome: state === "done" ? valueText(result) : errorText(error),
  };
}

/** The footnotes that say what a list of tasks leaves out. */
export function tasksNotes(view: TasksView): readonly string[] {
  const grants = `Not shown: ${counted(view.hiddenCount, "task")} of keys that you are not allowed to list.`;
  return [...(view.hiddenCount > 0 ? [grants] : []), ...uncoveredNotes(view)];
}

/** A footnote that names the nodes whose tasks were not counted. Empty if there are none. */
export function uncountedNotes(nodes: readonly string[] = []): readonly string[] {
  return notReportedNotes(nodes).map((note) => `Tasks of ${note}`);
}

/** One remark for each of the statuses that some task has, with the command that lists them. */
export function taskRemarks(
  kinds: readonly TaskKindView[] = [],
  statuses: readonly ("failed" | "stuck")[] = ["failed"],
): readonly Remark[] {
  return statuses.flatMap((status) => {
    const found = kinds.filter((kind) => kind[status] > 0).sort((a, b) => b[status] - a[status]);
    if (found.length === 0) return [];
    const count = sum(found, (kind) => kind[status]);
    const names = found.slice(0, namedMax).map((kind) => `${kind.function}.${kind.name}`);
    if (found.length > namedMax) names.push("…");
    const cure =
      status === "failed"
        ? "fix the cause and retry them, or discard them"
        : "deploy the code that they need";
    return {
      what: printable(`${counted(count, `${status} task`)} (${names.join(", ")})`),
      advice: `${cure}; to list them`,
      command: ["tasks", "--status", status],
    };
  });
}

/** Describes failed tasks in two parts: those that their `onEnd` has handled, and the others. */
export function failedTaskRemarks(
  kinds: readonly TaskKindView[] = [],
): Record<"handled" | "unhandled", readonly Remark[]> {
  const handled = kinds.map((kind) => ({ ...kind, failed: kind.handled ?? 0 }));
  const others = kinds.map((kind) => ({ ...kind, failed: kind.failed - (kind.handled ?? 0) }));
  const advice =
    "onEnd has handled them, and they stay until you retry or discard them; to list them";
  return {
    handled: taskRemarks(handled).map((remark) => ({ ...remark, advice })),
    unhandled: taskRemarks(others),
  };
}

/** Describes a bulk action's progress, as in "retried 5 of 9 tasks; 4 must be forced". */
export function sweepText(verb: string, progress: SweepProgress, noun: string): string {
  const left = [
    [progress.needForceCount, "must be forced"],
    [progress.refusedCount, "refused"],
    [progress.unreachedCount, "could not be reached"],
  ] as const;
  return [
    `${verb} ${progress.count.toLocaleString("en-US")} of ${counted(progress.total, noun)}`,
    ...left.flatMap(([count, why]) => (count > 0 ? `${count.toLocaleString("en-US")} ${why}` : [])),
  ].join("; ");
}

/** Shortens an input or a result to fit a table. */
export function valueText(text: string): string {
  return printable(shortened(text, valueLengthMax));
}

function errorText(error: TaskErrorView | undefined, label = ""): string {
  if (error === undefined) return "";
  return printable(`${error.code}: ${withoutLabel(error.message ?? hidden, label)}`);
}

function tookText({ startedAt, endedAt }: StepView): string {
  if (startedAt === undefined || endedAt === undefined) return "";
  const ms = Math.max(0, endedAt - startedAt);
  return ms < 10_000 ? `${ms} ms` : durationText(ms);
}
