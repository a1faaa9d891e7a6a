/** `latticework tasks --retry` and `--discard`, for one failed task or all that match. */
import { LatticeError } from "latticework";
import { forceWarning, sweepText } from "../../views/task-rows.ts";
import type { TaskAction, SweepProgress } from "../../views/task-views.ts";
import { counted, printable } from "../../views/wording.ts";
import { UsageError } from "../usage-error.ts";
import { pathOf, readTasks, type WorkCommand } from "./work-command.ts";

const done = { retry: "retried", discard: "discarded" } as const;

export async function resolveTasks(command: WorkCommand, action: TaskAction): Promise<void> {
  const { operator, terminal, target, query } = command;
  const { id } = query;
  if (id === undefined) return resolveAll(command, action);
  await confirm(command, 1);
  await operator.send(pathOf(command, `${action}-tasks`), "");
  const text = printable(`${done[action]} task ${id} of ${target}`);
  terminal.result({ key: target, [done[action]]: id }, () => text);
}

async function resolveAll(command: WorkCommand, action: TaskAction): Promise<void> {
  const countNow = async (): Promise<number> =>
    (await readTasks(command, "tasks", { status: "failed", limit: "1" })).count;
  const count = await countNow();
  await confirm(command, count);
  if (action === "discard" && command.invocation.options["yes"] !== true) {
    // More may have failed while the question was open.
    if ((await countNow()) > count) return resolveAll(command, action);
  }
  await followSweep(command, action, `${action}-tasks`, "task");
}

/** Posts an order, and shows its progress and result. @throws LatticeError if work may be left */
export async function followSweep(
  command: WorkCommand,
  action: TaskAction,
  route: string,
  noun: string,
): Promise<void> {
  const { operator, terminal } = command;
  let last: SweepProgress | undefined;
  for await (last of operator.perform<SweepProgress>(pathOf(command, route)))
    terminal.progress(sweepText(done[action], last, noun));
  if (last?.problems === undefined)
    throw new LatticeError("unavailable", "the node stopped answering: repeat the command");
  const text = sweepText(done[action], last, noun);
  terminal.result(last, () => text);
  const reasons = [...last.problems];
  if (last.needForceCount > 0) reasons.push(`${forceWarning} To retry anyway, add --force.`);
  if (reasons.length === 0) return;
  const isRefused = last.unreachedCount === 0 && last.needForceCount + last.refusedCount > 0;
  const message = `some ${noun}s may be left. ${printable(reasons.join(" "))}`;
  throw new LatticeError(isRefused ? "failed_precondition" : "unavailable", message);
}

/** Asks before tasks are discarded or forced. @throws UsageError if the user does not confirm */
async function confirm(command: WorkCommand, count: number): Promise<void> {
  const { invocation, action, target } = command;
  if (action === "retry" && invocation.options["force"] !== true) return;
  const tasks = `${counted(count, "failed task")} of ${printable(target || "the cluster")}`;
  const warning = action === "retry" ? forceWarning : `${tasks} can never be retried after this.`;
  await confirmWarning(command, warning);
}

/** @throws UsageError unless the user confirms, or has given `--yes` */
export async function confirmWarning(
  { invocation, terminal }: WorkCommand,
  warning: string,
): Promise<void> {
  if (invocation.options["yes"] === true) terminal.comment(warning);
  else if (!(await terminal.confirm(warning)))
    throw new UsageError(`${warning} To confirm, add --yes`);
}
