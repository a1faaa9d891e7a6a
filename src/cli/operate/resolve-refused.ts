/**
 * `latticework redeliver` and `latticework discard`: retry or drop `ctx.send` calls that their
 * targets refused.
 */
import { LatticeError } from "latticework";
import { progressText } from "../../views/failure-rows.ts";
import type { ResolveProgress } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { targetOf } from "../target.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";
import { readRefused } from "./refused-pages.ts";

type Order = "redeliver" | "discard";

interface Task {
  readonly order: Order;
  readonly operator: Operator;
  readonly invocation: Invocation;
  readonly terminal: Terminal;
}

const done = { redeliver: "redelivered", discard: "discarded" } as const;

/**
 * Builds the `redeliver` or `discard` subcommand. It acts on one `ctx.send` call that its target
 * refused, or on many with `--all`.
 */
export function verbFor(order: Order): { readonly run: RunVerb } {
  const run: RunVerb = async (invocation, terminal) => {
    const { to } = invocation.options;
    if (typeof to === "string") return discardPending(invocation, terminal, to);
    const [sender = "", id] = invocation.words;
    const list = ["failed", ...invocation.words.slice(0, 1), ...givenNode(invocation)];
    const isAll = invocation.options["all"] === true;
    // An empty word, such as an unset shell variable, must not mean every sender.
    if (invocation.words[0] === "" || isAll === (id !== undefined)) {
      throw new UsageError("name a sender and the id of one refused send, or use --all", list);
    }
    const task = {
      order,
      operator: await Operator.reach(invocation),
      invocation,
      terminal,
    };
    if (id === undefined) await resolveAll(task, sender);
    else {
      targetOf(sender);
      await confirmLoss(task, 1, sender);
      await resolveOne(task, sender, id);
    }
    terminal.next(list);
  };
  return { run };
}

/** Discards the sends that wait in one key's outbox for the function or key `to`. */
async function discardPending(
  invocation: Invocation,
  terminal: Terminal,
  to: string,
): Promise<void> {
  const [sender = "", id] = invocation.words;
  if (to === "" || id !== undefined || invocation.options["all"] === true) {
    throw new UsageError("--to takes a function or key, and cannot be used with an id or --all");
  }
  targetOf(sender);
  const operator = await Operator.reach(invocation);
  const route = printable(`of ${sender} to ${to}`);
  await confirm({ invocation, terminal }, `The pending sends ${route} will never be delivered.`);
  const path = `discard/${encodeURIComponent(sender)}?to=${encodeURIComponent(to)}`;
  const { count } = await operator.send<{ count: number }>(path, "");
  terminal.result(
    { sender, to, count },
    () => `discarded ${counted(count, "pending send")} ${route}`,
  );
  terminal.next(["inspect", sender, ...givenNode(invocation)]);
}

async function resolveAll(task: Task, from: string): Promise<void> {
  const { order, operator, terminal } = task;
  const { count } = await readRefused(operator, from, 1);
  if (count > 0) await confirmLoss(task, count, from);
  let last: ResolveProgress | undefined;
  for await (last of operator.perform<ResolveProgress>(
    `${order}/${encodeURIComponent(from)}?all=true`,
  )) {
    // Scripts get a line for each send. On a terminal, these would hide the progress.
    if (terminal.isInteractive) terminal.progress(progressText(done[order], last));
    else
      for (const { sender, ids } of last.sends) for (const id of ids) printDone(task, sender, id);
  }
  conclude(task, last);
  if (order !== "redeliver" || count === 0) return;
  // The sends are queued by now, so failing to count must not fail the command.
  const again = await readRefused(operator, from, 1).catch(() => ({ count: 0 }));
  const known = again.count === 0 ? "" : `, which already has ${counted(again.count, "send")}`;
  terminal.comment(`Sends that fail again return to the list${known}.`);
}

function conclude({ order, terminal }: Task, last: ResolveProgress | undefined): void {
  if (last !== undefined) {
    terminal.comment(last.total === 0 ? "No refused sends" : progressText(done[order], last));
  }
  const problems = last?.problems ?? ["The node stopped answering."];
  if (problems.length === 0) return;
  throw new LatticeError("unavailable", `some may be left. ${printable(problems.join(" "))}`);
}

async function resolveOne(task: Task, sender: string, id: string): Promise<void> {
  const { order, operator } = task;
  const path = `${order}/${encodeURIComponent(sender)}?id=${encodeURIComponent(id)}`;
  await operator.send(path, "");
  printDone(task, sender, id);
}

function printDone({ order, terminal }: Task, sender: string, id: string): void {
  const text = `${done[order]} ${id} of ${printable(sender)}`;
  terminal.result({ sender, [done[order]]: id }, () => text);
}

async function confirmLoss(task: Task, count: number, sender: string): Promise<void> {
  if (task.order !== "discard") return;
  const sends = `${counted(count, "send")} of ${printable(sender || "the cluster")}`;
  await confirm(task, `${sends} will never be delivered.`);
}

/**
 * Asks the user to confirm before sends are discarded, unless `--yes` was given.
 * @throws UsageError if the user does not confirm
 */
async function confirm(
  task: Pick<Task, "invocation" | "terminal">,
  question: string,
): Promise<void> {
  if (task.invocation.options["yes"] === true) return;
  if (await task.terminal.confirm(question)) return;
  throw new UsageError(`${question} To confirm, add --yes`);
}
