/** Checks the arguments of `latticework tasks` and `failed`, and turns them into requests. */
import { taskStatuses, tasksPageMax, type TaskAction } from "../../views/task-views.ts";
import type { Views } from "../../views/views.ts";
import { parseDuration } from "../duration.ts";
import { targetOf } from "../target.ts";
import type { Terminal } from "../terminal.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation } from "../verb.ts";
import { Operator } from "./operator.ts";

type Query = Readonly<Record<string, string>>;

export interface WorkCommand {
  readonly invocation: Invocation;
  readonly terminal: Terminal;
  readonly operator: Operator;
  readonly action: TaskAction | undefined;
  /** A function, `function/key`, or "" for all. */
  readonly target: string;
  readonly query: Query;
}

/** Checks the arguments, and then finds a node. @throws UsageError */
export async function workCommandOf(
  invocation: Invocation,
  terminal: Terminal,
): Promise<WorkCommand> {
  const { words, options } = invocation;
  const [target = ""] = words;
  // An empty word, such as an unset shell variable, must not mean every task.
  if ([...words, options["name"], options["id"]].includes(""))
    throw new UsageError("the target, --name and --id must not be empty");
  if (options["id"] !== undefined) targetOf(target);
  const action = actionOf(invocation);
  const query = { ...queryOf(invocation), ...agesOf(invocation) };
  checkQuery(query);
  const operator = await Operator.reach(invocation);
  return { invocation, terminal, operator, action, target, query };
}

/** The path below `/admin/` that applies a route to the command's selection. */
export function pathOf({ target, query, invocation }: WorkCommand, route: string): string {
  const parameters = new URLSearchParams({ ...query, ...agesOf(invocation) });
  return `${route}/${encodeURIComponent(target)}?${parameters.toString()}`;
}

export function readTasks<N extends "task" | "tasks">(
  command: WorkCommand,
  view: N,
): Promise<Views[N]> {
  const { operator } = command;
  return operator.gather<Views[N]>(pathOf(command, view));
}

function actionOf({ options }: Invocation): TaskAction | undefined {
  const has = (name: string): boolean => options[name] !== undefined;
  const [action, other] = (["retry", "discard"] as const).filter(has);
  if (other !== undefined) throw new UsageError("use either --retry or --discard");
  if (has("force") && action !== "retry") throw new UsageError("--force goes with --retry");
  if (action === undefined) {
    if (has("all")) throw new UsageError("--all goes with --retry or --discard");
    return undefined;
  }
  if (has("all") === has("id")) throw new UsageError(`--${action} needs either --id or --all`);
  if (has("limit") || has("after")) throw new UsageError("--limit and --after are only for lists");
  return action;
}

function queryOf({ options }: Invocation): Query {
  const query: Record<string, string> = {};
  for (const name of ["id", "kind", "name", "status", "limit", "after", "all", "force"]) {
    if (options[name] !== undefined) query[name] = String(options[name]);
  }
  return query;
}

/** Nodes take ages, so a time is converted anew for each request, such as one after a question. */
function agesOf({ options }: Invocation): Query {
  const ages: Record<string, string> = {};
  for (const side of ["older", "newer"]) {
    const text = options[`${side}Than`];
    if (typeof text !== "string") continue;
    const examples = 'an age with its unit, such as 2h, or "2026-12-28 11:15"';
    const ms = parseDuration(text) ?? Date.now() - timeOfFlag(`--${side}-than`, text, examples);
    ages[`${side}ThanMs`] = String(Math.max(0, ms));
  }
  return ages;
}

function checkQuery({ status, limit = "1" }: Query): void {
  const known: readonly string[] = taskStatuses;
  if (status?.split(",").every((each) => known.includes(each)) === false)
    throw new UsageError(`--status takes one or more of ${known.join(", ")}`);
  if (!/^[1-9]\d*$/.test(limit) || Number(limit) > tasksPageMax)
    throw new UsageError(`--limit takes a number from 1 to ${tasksPageMax}; for more, use --after`);
}
