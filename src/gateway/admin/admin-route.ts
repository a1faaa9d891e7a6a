/**
 * A node's HTTP API for operators, which the command line and the console use.
 *
 *   GET  /admin/status                its `NodeStatus`
 *   GET  /admin/functions             names and operations
 *   GET  /admin/fields/cart           the types of a function's fields
 *   GET  /admin/stats?keys=10         its `NodeStats`
 *   GET  /admin/where/cart/alice      the owners of a key
 *   GET  /admin/events                events from now on, as server-sent events
 *   GET  /admin/overview, ring, …     views of the whole cluster (`views/views.ts`)
 *   GET  /admin/failed?kind=&after=   one page of all failed work; also `/cart`, `/cart/alice`
 *   POST /admin/retry-failed/cart/alice?id=ID   retries one item; also `discard-failed`
 *   POST /admin/retry-failed?all=true all that match the filters of the list, with progress
 *   POST /admin/discard/cart/alice?id=ID     drops a pending or failed send
 *   POST /admin/discard/cart/alice?to=mail   drops its pending sends to a function or key
 *   POST /admin/release/cart/alice    ends the quarantine of a key; also `/cart`
 *   POST /admin/cancel/chat/alice?task=ID    cancels a task; with `&force=true`, without `onEnd`
 *   POST /admin/cancel/chat/alice?timer=ID   cancels a timer
 *   GET  /admin/tasks?status=failed   one page of the tasks; also `/chat`, `/chat/alice`
 *   GET  /admin/task/chat/alice?id=ID        one task with its steps
 *   POST /admin/retry-stuck/chat/alice?id=ID lets a stuck task skip records; also `?all=true`
 *   POST /admin/drain                 begins to hand over, then stops
 *   POST /admin/drain/NODE            tells another node to drain
 *   POST /admin/forget/NODE           the process known as this node will not return
 *   POST /admin/forget?start-empty    begins lost partitions anew; with the flag, even without a bucket
 *   GET  /admin/export/17             the keys of a partition (`transfer-route.ts`)
 *   POST /admin/import                writes keys
 *   POST /admin/job                   migrates, calls or deletes many keys (`job-route.ts`)
 *   POST /admin/deploy, rollback      changes the code (`deploy-route.ts`)
 *   POST /admin/check-deploy          tries code on all keys, with progress
 *   POST /admin/cut, pause, restore   consistent backups (`backup-route.ts`)
 *   GET  /admin/past/cart/alice?at=TIME      a key as the bucket has it (`bucket-route.ts`)
 *   GET  /admin/last-change/cart/alice       when the key last changed in the bucket
 *   POST /admin/rewind/cart/alice?to=TIME    gives the key that state again
 *   POST /admin/saved                 waits until imports, restores and jobs are as safe as calls
 *   POST /admin/resume                lets a paused cluster run its timers, tasks and sends
 */
import { quote } from "../../definition/checks/known-names.ts";
import { lostPartitionsFeature } from "../../features/lost-partitions/feature.ts";
import { quarantineFeature } from "../../features/quarantine/feature.ts";
import { cancelTaskOperation, removeTaskOperation } from "../../features/tasks/context.ts";
import { cancelTimerOperation } from "../../features/timers/cancel-timer.ts";
import { LatticeError } from "../../model/error.ts";
import { isGranted, type Permission } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf } from "../../node/reports/reports.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { NodeStats } from "../../node/stats.ts";
import { intervene } from "../../runtime/calls/interventions.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { streamHeaders } from "../event-stream.ts";
import { checkMethod } from "../router.ts";
import { jsonWithBeats } from "../slow-answer.ts";
import { copiesOf } from "../views/copies.ts";
import { doctorOf } from "../views/doctor.ts";
import { failedQueryOf } from "../views/failed-query.ts";
import { failedOf } from "../views/failed.ts";
import { failuresOf } from "../views/failures.ts";
import { fieldTypesOf } from "../views/field-types.ts";
import { inspectionOf } from "../views/inspection.ts";
import { nodesOf } from "../views/nodes.ts";
import { overviewOf } from "../views/overview.ts";
import { quarantineOf } from "../views/quarantine.ts";
import { ringOf } from "../views/ring.ts";
import { slowCallsOf } from "../views/slow-calls.ts";
import { survey } from "../views/survey.ts";
import { taskQueryOf } from "../views/task-query.ts";
import { taskOf, tasksOf } from "../views/tasks.ts";
import { timelineOf } from "../views/timeline.ts";
import { topOf } from "../views/top.ts";
import { usageOf } from "../views/usage.ts";
import { answerCut, answerPause, restoreLines } from "./backup-route.ts";
import { lastChangeOf, pastOf, rewind } from "./bucket-route.ts";
import { checkDeploy, deploy, rollBack } from "./deploy-route.ts";
import { discardPendingTo } from "./discard-pending.ts";
import { eventLines } from "./event-lines.ts";
import { answerJob } from "./job-route.ts";
import { resolveFailed } from "./resolve-failed.ts";
import { forceStuckTasks } from "./resolve-tasks.ts";
import { exportPartition, importLines } from "./transfer-route.ts";

type Answer = HttpAnswer | Promise<HttpAnswer>;
type Page = (node: LatticeNode, request: AdmittedRequest, words: readonly string[]) => Answer;

const questions: Readonly<Record<string, Page>> = {
  status: async (node, { principal }) =>
    json(new Visibility(principal, node.registry).status(await node.pacedStatus())),
  functions: (node) => json(node.functions()),
  fields: (node, _, [name = ""]) => json(fieldTypesOf(node.registry.find(name))),
  stats: (node, request) => json(statsFor(node, request)),
  where: (node, _, [functionName = "", ...key]) => json(node.where(functionName, key.join("/"))),
  events: eventLines,
  export: (node, request, [partition = ""]) => exportPartition(node, request, partition),
  past: async (node, request) => json(await pastOf(node, request)),
  "last-change": async (node, request) => json(await lastChangeOf(node, request)),
  overview: async (node, { principal }) => json(await overviewOf(node, principal)),
  nodes: async (node) => json(await nodesOf(node)),
  ring: async (node) => json(await ringOf(node)),
  timeline: async (node) => json(timelineOf(await survey(node, "history"))),
  top: async (node, { principal }) => json(topOf(await survey(node, "keyLoad"), principal)),
  slow: async (node, { principal }, [functionName = ""]) =>
    json(await slowCallsOf(node, principal, functionName)),
  doctor: async (node, { principal }) => json(await doctorOf(node, principal)),
  failures: async (node, { principal }, [functionName = ""]) =>
    json(await failuresOf(node, principal, functionName)),
  failed: async (node, request) =>
    json(await failedOf(node, failedQueryOf(node, request, ["after", "limit"]))),
  tasks: async (node, request) => json(await tasksOf(node, taskQueryOf(node, request))),
  task: async (node, request) => json(await taskOf(node, request)),
  quarantine: async (node, { principal }) => json(await quarantineOf(node, principal)),
  usage: async (node, { principal }) => json(await usageOf(node, principal)),
  inspect: async (node, request, name) => json(await inspectionOf(node, request, name.join("/"))),
  copies: async (node, request, [functionName = "", ...key]) =>
    json(await copiesOf(node, request, functionName, key.join("/"))),
};

const orders: Readonly<Record<string, Page>> = {
  drain: async ({ parts, identity }, _, [id = identity.id]) => {
    if (!parts.cluster.members.has(id)) {
      throw new LatticeError("not_found", `there is no node '${id.slice(0, 128)}'`);
    }
    if ((await reportOf(parts, id, "drain")) === undefined) {
      throw new LatticeError("unavailable", `${id} does not answer`);
    }
    return json({ leaving: true }, 202);
  },
  forget: (node, { query }, [id = ""]) => {
    if (id === "") {
      const { partitionRecovery } = node.parts.feature(lostPartitionsFeature)!;
      const recovery = partitionRecovery.recover(new URLSearchParams(query).has("start-empty"));
      return jsonWithBeats(node.parts.foundation.platform.timers, recovery);
    }
    node.forget(id);
    return json({ forgotten: id });
  },
  discard: async (node, request, sender) => {
    const target = targetIn(request);
    if (target !== null)
      return json({ count: await discardPendingTo(node, sender.join("/"), target) });
    const id = sendIdIn(request);
    await node.discardFailed(sender.join("/"), id);
    return json({ discarded: id });
  },
  "retry-failed": async (node, request) => progress(await resolveFailed(node, request, "retry")),
  "discard-failed": async (node, request) =>
    progress(await resolveFailed(node, request, "discard")),
  release: async ({ parts }, _, target) =>
    json({
      released: (await parts.feature(quarantineFeature)?.quarantine.release(target.join("/"))) ?? 0,
    }),
  "retry-stuck": async (node, request) => progress(await forceStuckTasks(node, request)),
  cancel: async (node, { query }, name) =>
    json({ cancelled: await cancel(node, name.join("/"), query) }),
  import: (node, request) => slowJson(node, importLines(node, request)),
  job: async (node, request) => json(await answerJob(node, request)),
  generation: ({ parts }) => {
    parts.fence.begin();
    return json({});
  },
  cut: async (node, request, [id = ""]) => json(await answerCut(node, request, id)),
  pause: async (node, request) => json(await answerPause(node, request)),
  restore: (node, request) => slowJson(node, restoreLines(node, request)),
  rewind: async (node, request) => {
    const rewound = await rewind(node, request);
    await node.whenSaved();
    return json(rewound);
  },
  saved: (node) =>
    slowJson(
      node,
      node.whenSaved().then(() => ({})),
    ),
  resume: async (node) => json({ wasHeld: await node.bucket.resume() }),
  deploy: async (node, request) => json(await deploy(node, request)),
  "check-deploy": async (node, request) => progress(await checkDeploy(node, request)),
  rollback: async (node, request) => json(await rollBack(node, request)),
};

/** Returns the minimum permission that an admin request needs. */
export function permissionFor({ http, path: [page] }: AdmittedRequest): Permission {
  if (http.method !== "POST") return "observe";
  return page === "deploy" || page === "check-deploy" || page === "rollback" ? "deploy" : "operate";
}

/**
 * Answers a request under `/admin`.
 * @throws LatticeError `not_found` for an unknown path, or the error of the requested operation
 */
export function answerAdmin(node: LatticeNode, request: AdmittedRequest): Answer {
  const [page = "", ...words] = request.path;
  const question = Object.hasOwn(questions, page) ? questions[page] : undefined;
  const order = Object.hasOwn(orders, page) ? orders[page] : undefined;
  const found = question ?? order;
  if (found === undefined) {
    const known = [...Object.keys(questions), ...Object.keys(orders)].join(", ");
    throw new LatticeError(
      "not_found",
      `there is no /admin/${page.slice(0, 128)}; there is ${known}`,
    );
  }
  checkMethod(request, question === undefined ? "POST" : "GET");
  return found(node, request, words);
}

/** Streams the steps of long work as server-sent events. */
function progress(steps: AsyncIterable<object>): HttpAnswer {
  async function* events(): AsyncGenerator<string> {
    for await (const step of steps) yield `event: progress\ndata: ${JSON.stringify(step)}\n\n`;
  }
  return { status: 200, headers: streamHeaders, body: events() };
}

function targetIn({ query }: AdmittedRequest): string | null {
  const parameters = new URLSearchParams(query);
  const target = parameters.get("to");
  if (target === null || !parameters.has("id")) return target;
  throw new LatticeError("invalid_argument", "give either ?id= or ?to=");
}

function sendIdIn({ query }: AdmittedRequest): string {
  const id = new URLSearchParams(query).get("id");
  if (id !== null) return id;
  throw new LatticeError("invalid_argument", "add ?id= with an id from /admin/inspect");
}

/** Returns the node's statistics, without the keys that the principal may not list. */
function statsFor(node: LatticeNode, { query, principal }: AdmittedRequest): NodeStats {
  const { function: functionName, keys } = Object.fromEntries(new URLSearchParams(query));
  const stats = node.stats({ function: functionName, keys: Number(keys ?? 0) });
  const functions = stats.functions.map((each) => {
    const top = each.top?.filter(({ key }) => isGranted(principal, "list", each.name, key));
    return top === undefined ? each : { ...each, top };
  });
  return { ...stats, functions };
}

function slowJson({ parts }: LatticeNode, work: Promise<object>): Promise<HttpAnswer> {
  return jsonWithBeats(parts.foundation.platform.timers, work);
}

function json(data: unknown, status = 200): HttpAnswer {
  const headers = { "content-type": "application/json", "cache-control": "no-store" };
  return { status, headers, body: JSON.stringify(data) };
}

/**
 * Cancels the task or timer named by `?task=` or `?timer=`, and returns its id.
 * @param name `function/key`
 * @throws LatticeError `invalid_argument`; `not_found` if the key has no such task or timer
 */
async function cancel({ parts }: LatticeNode, name: string, query: string): Promise<string> {
  const parameters = new URLSearchParams(query);
  const kind = parameters.has("timer") ? "timer" : "task";
  const id = parameters.get(kind) ?? "";
  if (id === "" || !name.includes("/")) {
    const usage =
      "post to /admin/cancel/FUNCTION/KEY?task=ID or ?timer=ID, with an id from /admin/inspect";
    throw new LatticeError("invalid_argument", usage);
  }
  const forTask = parameters.get("force") === "true" ? removeTaskOperation : cancelTaskOperation;
  const operation = kind === "timer" ? cancelTimerOperation : forTask;
  if ((await intervene(parts, name, operation, id)) === true) return id;
  throw new LatticeError("not_found", `${name} has no ${kind} ${quote(id)}: it may have ended`);
}
