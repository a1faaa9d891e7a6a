/** `latticework tasks`: lists the cluster's tasks, shows one, or retries those that are stuck. */
import { taskIdPrefix } from "../../views/failed-work.ts";
import { hidden, hiddenNotes } from "../../views/failure-rows.ts";
import {
  commonErrorRow,
  kindRow,
  listedTaskRow,
  stepRow,
  tasksNotes,
  valueText,
} from "../../views/task-rows.ts";
import type { TaskDetailView } from "../../views/task-views.ts";
import { counted, printable } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { followSweep } from "./failed.ts";
import { readTasks, workCommandOf, type WorkCommand } from "./work-command.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const command = await workCommandOf(invocation, terminal);
  if (command.action !== undefined) return retryStuck(command);
  return command.query["id"] === undefined ? list(command) : show(command);
};

async function retryStuck(command: WorkCommand): Promise<ExitCode> {
  const { status = "stuck", ...query } = command.query;
  if (status !== "stuck" || query["force"] === undefined) {
    const why = "--retry is for stuck tasks, and needs --force, because a renamed step runs again";
    throw new UsageError(`${why}; to retry failed tasks, use latticework failed`);
  }
  await followSweep({ ...command, query }, "retry", "retry-stuck");
  suggest(command, ["tasks", "--status", "stuck"]);
  return exitCodes.ok;
}

async function list(command: WorkCommand): Promise<ExitCode> {
  const { terminal } = command;
  const view = await readTasks(command, "tasks");
  const errors = view.errors.map(commonErrorRow);
  const rows = view.tasks.map((task) => listedTaskRow(task, timeText));
  terminal.result(view, () => tablesOf(view.kinds.map(kindRow), errors, rows) || "No tasks");
  if (view.next !== undefined) {
    const shown = `${rows.length} of ${counted(view.count, "task")} shown.`;
    terminal.comment(`${shown} For the next page, add --after ${view.next}`);
  }
  for (const note of [...hiddenNotes([...errors, ...rows]), ...tasksNotes(view)])
    terminal.comment(note);
  const [first] = view.tasks;
  if (first) suggest(command, ["tasks", `${first.function}/${first.key}`, "--id", first.token]);
  const isWhole = view.notReported.length === 0 && view.missingPartitions === 0;
  return isWhole ? exitCodes.ok : exitCodes.unreachable;
}

async function show(command: WorkCommand): Promise<ExitCode> {
  const { terminal, target } = command;
  const task = await readTasks(command, "task");
  const facts = factsOf(task);
  const lines = Object.entries(facts)
    .filter(([, value]) => value !== "")
    .map(([name, value]) => `  ${name.padEnd(9)}${value}`);
  const steps = task.steps.map((step) => stepRow(step, timeText));
  terminal.result(task, () => [...lines, "", tablesOf(steps) || "No steps"].join("\n"));
  if (steps.length < task.stepCount)
    terminal.comment(`The last ${steps.length} of ${counted(task.stepCount, "step")} shown.`);
  for (const note of hiddenNotes([facts, ...steps])) terminal.comment(note);
  if (task.status === "failed")
    suggest(command, ["failed", target, "--id", taskIdPrefix + task.token, "--retry"]);
  return exitCodes.ok;
}

function factsOf(task: TaskDetailView) {
  const failedStep = task.steps.find(({ name }) => name === task.step);
  return {
    ...listedTaskRow(task, timeText),
    failed: task.failedAt === undefined ? "" : timeText(task.failedAt),
    cause: printable(failedStep?.causes?.join("; caused by ") ?? ""),
    warning: printable(task.warning ?? ""),
    retries: task.retryCount || "",
    onEnd: printable(task.onEnd),
    input: valueText(task.input ?? hidden),
  };
}

function suggest({ terminal, invocation }: WorkCommand, words: readonly string[]): void {
  terminal.next([...words.map(printable), ...givenNode(invocation)]);
}
