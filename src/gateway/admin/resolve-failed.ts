/** Retries or discards one item of the list of failed work, or all that match a filter. */
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { forceRedeliverOperation } from "../../features/failed-sends/failed-send-operations.ts";
import { LatticeError } from "../../model/error.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { messagesId, taskIdPrefix, unreadNotes } from "../../views/failed-work.ts";
import { uncoveredNotes } from "../../views/failure-rows.ts";
import type { SweepProgress, TaskAction } from "../../views/task-views.ts";
import { printable } from "../../views/wording.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { failedQueryOf } from "../views/failed-query.ts";
import { failedOf } from "../views/failed.ts";
import { setAsideOf, sinkOf, sinksIn } from "../views/set-aside.ts";
import { sendJobs } from "./resolve-sends.ts";
import { isForced, operationOf, resolveTask, taskJobs } from "./resolve-tasks.ts";
import { Sweep, type Jobs } from "./sweep.ts";

const forSinks = { retry: "resend", discard: "discard" } as const;

/**
 * Returns the steps of the work, which advances only while they are read.
 * @throws LatticeError `invalid_argument`, and for one item whatever its key answers
 */
export async function resolveFailed(
  node: LatticeNode,
  request: AdmittedRequest,
  action: TaskAction,
): Promise<AsyncIterable<SweepProgress>> {
  if (new URLSearchParams(request.query).get("all") !== "true") {
    const sweep = new Sweep(node, 0);
    sweep.counts.count = await resolveOne(node, request, action);
    return sweep.run();
  }
  const query = failedQueryOf(node, request, ["all", "force", "countMax"]);
  const { calls, tasks } = query;
  const view = await failedOf(node, query);
  checkConfirmed(request, view.count);
  const sweep = new Sweep(node, view.count);
  sweep.note(...uncoveredNotes(view));
  const forSends = {
    retry: isForced(request) ? "force" : "redeliver",
    discard: "discard",
  } as const;
  // Sinks come first, because the other work may give them new messages.
  const series: Jobs[] = [];
  if (query.hasMessages && !query.isNarrow) series.push(messageJobs(sweep, query.target, action));
  if (calls) series.push(sendJobs(sweep, { ...calls, action: forSends[action] }));
  if (tasks) series.push(taskJobs(sweep, tasks, operationOf(request, action)));
  return sweep.run(...series);
}

/** Acts on the item that a request names, and returns how many calls, tasks or messages that was. */
async function resolveOne(
  node: LatticeNode,
  request: AdmittedRequest,
  action: TaskAction,
): Promise<number> {
  const given = new URLSearchParams(request.query);
  const key = request.path.slice(1).join("/");
  const id = given.get("id") ?? "";
  if (id === "" || !key.includes("/")) {
    const usage = "add /FUNCTION/KEY?id=ID with an item from /admin/failed, or ?all=true";
    throw new LatticeError("invalid_argument", usage);
  }
  checkKnownNames(action, "parameter", [...given.keys()], ["id", "force", "countMax"]);
  if (id === messagesId) {
    const count =
      sinksIn(node, key).length === 0 ? 0 : await resolveMessages(node, key, action, request);
    if (count > 0) return count;
    throw new LatticeError("not_found", `${printable(key)} has no messages set aside`);
  }
  if (id.startsWith(taskIdPrefix)) {
    given.delete("countMax");
    given.set("id", id.slice(taskIdPrefix.length));
    await resolveTask(node, { ...request, query: String(given) }, action);
  } else if (action === "discard") await node.discardFailed(key, id);
  else if (isForced(request)) await node.parts.caller.change(key, forceRedeliverOperation, id);
  else await node.redeliver(key, id);
  return 1;
}

async function* messageJobs(sweep: Sweep, target: string, action: TaskAction): Jobs {
  const { found, unreadSinks } = await setAsideOf(sweep.node, target, Infinity);
  sweep.note(...unreadNotes(unreadSinks));
  for (const { key, count: itemCount } of found) {
    const advance = async (): Promise<"done"> => {
      const count = await resolveMessages(sweep.node, key, action);
      sweep.counts.count += count;
      return "done";
    };
    yield { key, itemCount, advance };
  }
}

/** Resends or discards what a sink's key has set aside, and returns the number of messages. */
async function resolveMessages(
  node: LatticeNode,
  key: string,
  action: TaskAction,
  request?: AdmittedRequest,
): Promise<number> {
  const sink = sinkOf(node, key);
  const { setAside = 0 } = await sink.status();
  if (request !== undefined) checkConfirmed(request, setAside);
  if (setAside > 0) await sink[forSinks[action]]();
  return setAside;
}

/**
 * Refuses an order that would take more than its `countMax`, the number that the operator was shown.
 * @throws LatticeError `failed_precondition`, `invalid_argument`
 */
function checkConfirmed({ query }: AdmittedRequest, count: number): void {
  const max = new URLSearchParams(query).get("countMax");
  if (max === null) return;
  if (!/^\d+$/.test(max))
    throw new LatticeError("invalid_argument", "countMax takes a whole number");
  if (count <= Number(max)) return;
  throw new LatticeError(
    "failed_precondition",
    `more work has failed meanwhile (${count} items, not ${max}), so nothing was done: look again, or choose by age`,
  );
}
