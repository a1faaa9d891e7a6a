/** `latticework failed`: lists failed work of every kind, and retries or discards it. */
import { LatticeError } from "latticework";
import {
  discardWarning,
  failedKinds,
  failedNotes,
  failedRow,
  failedTitle,
  gapNotes,
  messagesId,
  type FailedView,
} from "../../views/failed-work.ts";
import { hiddenNotes } from "../../views/failure-rows.ts";
import { forceWarning, sweepText } from "../../views/task-rows.ts";
import type { SweepProgress, TaskAction } from "../../views/task-views.ts";
import { printable, quoted, shortened } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { targetOf } from "../target.ts";
import { timeText } from "../time-text.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { pathOf, workCommandOf, type WorkCommand } from "./work-command.ts";

/** The table cuts longer reasons; `--json` has them whole. */
const reasonLengthMax = 300;

export const run: RunVerb = async (invocation, terminal) => {
  checkOptions(invocation);
  const command = await workCommandOf(invocation, terminal);
  return command.action === undefined ? list(command) : resolve(command, command.action);
};

function checkOptions({ words: [target = ""], options }: Invocation): void {
  if (target.includes("/")) targetOf(target);
  const has = (name: string): boolean => options[name] !== undefined;
  const known: readonly unknown[] = failedKinds;
  if (![options["kind"] ?? []].flat().every((kind) => known.includes(kind)))
    throw new UsageError(`--kind takes one or more of ${failedKinds.join(", ")}`);
  if (!has("id")) return;
  if (!has("retry") && !has("discard")) throw new UsageError("--id goes with --retry or --discard");
  if (["kind", "name", "olderThan", "newerThan"].some(has))
    throw new UsageError("--id names one item, and takes no filter");
}

async function list(command: WorkCommand): Promise<ExitCode> {
  const { terminal, invocation } = command;
  const view = await read(command);
  const rows = view.items.map((item) => failedRow(item, timeText));
  const brief = rows.map((row) => ({ ...row, reason: shortened(row.reason, reasonLengthMax) }));
  terminal.result(view, () => `${failedTitle(view)}\n${tablesOf(brief)}`.trimEnd());
  if (view.next !== undefined)
    terminal.comment(`For the next page, add --after ${quoted(view.next)}`);
  for (const note of [...hiddenNotes(rows), ...failedNotes(view)]) terminal.comment(note);
  const [first] = rows;
  if (!first && command.target !== "")
    terminal.comment("Sends and events are listed under their sender, not their target.");
  if (!first) terminal.comment("Not every failure is kept: see latticework failed --help.");
  const next = first ? ["failed", first.key, "--id", first.id, "--retry"] : ["failures"];
  terminal.next([...next, ...givenNode(invocation)]);
  return gapNotes(view).length === 0 ? exitCodes.ok : exitCodes.unreachable;
}

async function resolve(command: WorkCommand, action: TaskAction): Promise<void> {
  const { terminal, invocation } = command;
  const { id, all, force, ...filter } = command.query;
  const isSink = id === messagesId && action === "discard";
  const query = isSink ? { kind: "message" } : filter;
  const view = isSink || all !== undefined ? await read({ ...command, query }) : undefined;
  if (view) for (const note of failedNotes(view)) terminal.comment(note);
  const order =
    action === "discard" || force !== undefined ? await confirm(command, view) : command;
  await followSweep(order, action);
  if (action === "retry") terminal.comment("Work that fails again returns to the list.");
  terminal.next(["failed", ...givenNode(invocation)]);
}

/** Asks the user, and returns the command limited to as many items as the question named. */
async function confirm(command: WorkCommand, view: FailedView | undefined): Promise<WorkCommand> {
  const { invocation, terminal, action, target, query } = command;
  const subject = `${view ? failedTitle(view) : query["id"]!} in ${target || "the cluster"}`;
  const warning = action === "discard" ? discardWarning : forceWarning;
  const question = `${printable(subject)}. ${warning}`;
  if (invocation.options["yes"] === true) terminal.comment(question);
  else if (!(await terminal.confirm(question)))
    throw new UsageError(`${question} To confirm, add --yes`);
  if (view === undefined || invocation.options["yes"] === true) return command;
  return { ...command, query: { ...query, countMax: `${view.count}` } };
}

/** Posts the order, and shows its progress and result. @throws LatticeError if work may be left */
export async function followSweep(
  command: WorkCommand,
  action: TaskAction,
  route = `${action}-failed`,
): Promise<void> {
  const { operator, terminal } = command;
  const done = action === "retry" ? "retried" : "discarded";
  let last: SweepProgress | undefined;
  for await (last of operator.perform<SweepProgress>(pathOf(command, route)))
    terminal.progress(sweepText(done, last, "item"));
  if (last?.problems === undefined)
    throw new LatticeError("unavailable", "the node stopped answering: repeat the command");
  const text = sweepText(done, last, "item");
  terminal.result(last, () => text);
  const reasons = [...last.problems];
  if (last.needForceCount > 0) reasons.push(`${forceWarning} To retry anyway, add --force.`);
  if (reasons.length === 0) return;
  const isRefused = last.unreachedCount === 0 && last.needForceCount + last.refusedCount > 0;
  const message = `some items may be left. ${printable(reasons.join(" "))}`;
  throw new LatticeError(isRefused ? "failed_precondition" : "unavailable", message);
}

function read(command: WorkCommand): Promise<FailedView> {
  const { operator } = command;
  return operator.gather<FailedView>(pathOf(command, "failed"));
}
