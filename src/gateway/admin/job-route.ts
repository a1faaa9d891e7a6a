/**
 * The requests with which the command line runs a job (`model/job.ts`). Any node answers them.
 *
 *   POST /admin/job        checks the `Job` in the body, and returns its `JobPlan`
 *   POST /admin/job/list   notes which keys exist, so that a handler runs only on those;
 *                          with `?resumed`, it checks that they are still noted
 *   POST /admin/job/begin  refuses a job that repeats an unfinished one, unless it has `?force`
 *   POST /admin/job/finish notes that the handler has run on all keys
 *   POST /admin/job/step   has a partition's primary run a step; the body is a `Job` and a `JobStep`
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { boolean, checkOptions, integer, invalid } from "../../definition/checks/options.ts";
import { applySchema } from "../../definition/handler.ts";
import { jobsFeature } from "../../features/jobs/feature.ts";
import type { AdmittedJob } from "../../features/jobs/job-turn.ts";
import { checkRemoved, stepOperation } from "../../features/jobs/step.ts";
import { noBytes } from "../../model/empty.ts";
import {
  deletesFunction,
  type Job,
  type JobPlan,
  type JobStep,
  type StepResult,
} from "../../model/job.ts";
import { limits } from "../../model/limits.ts";
import { checkFunctionName } from "../../model/names.ts";
import { denial, isGrantedForPrefix } from "../../model/principal.ts";
import type { Value } from "../../model/value.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { builtInFunctions } from "../../node/undefined-functions.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { bodyText } from "../../transport/http-body.ts";
import { demand, type AdmittedRequest } from "../authorization.ts";
import { inputOf } from "../json.ts";
import { membersOf, survey } from "../views/survey.ts";
import { demandForKey } from "./deploy-route.ts";

/** How much longer than one handler a step may take. */
const stepMarginMs = 15_000;

const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
  default: "",
};
const rules = {
  action: {
    wanted: "migrate, call or delete",
    accepts: (value: unknown): value is Job["action"] =>
      value === "migrate" || value === "call" || value === "delete",
    default: "",
  },
  functionName: text,
  prefix: text,
  handler: text,
  input: text,
  id: text,
  after: text,
  isOneKey: { ...boolean, default: false },
  isDryRun: { ...boolean, default: false },
  partition: { ...integer(0), default: 0 },
  limit: { ...integer(1), default: 1 },
  since: { ...integer(0), default: 0 },
};

export async function answerJob(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<JobPlan | Record<string, never> | StepResult> {
  // Like an export, a job shows the names of keys, and what their code throws.
  demand(request, "observe");
  const body = inputOf(bodyText(await request.http.readBody(limits.clientPayloadBytesMax)));
  const given = checkOptions("job", body, rules, '{"action":"migrate","functionName":"cart"}');
  const value = inputOf(given.input);
  const input = value === undefined ? noBytes : encodeValue(value);
  const job = { ...given, input, principal: request.principal.id };
  await checkJob(node, request, job, value);
  // Under another principal or input, keys would not recognize the calls that they have had.
  const seal = idOf([job.principal, job.functionName, job.prefix, job.handler, given.input]);
  const [, stage = ""] = request.path;
  if ((stage !== "" || job.id !== "") && job.id !== sealed(job.id.replace(/-\w*$/, ""), seal)) {
    const same = "the same function, handler, input, prefix and principal";
    throw invalid("job", `this id is mistyped, or belongs to another job: resume it with ${same}`);
  }
  if (stage === "") return planOf(node, job, seal);
  if (stage === "step") return forward(node, job);
  const jobs = node.parts.feature(jobsFeature)!;
  const options = new URLSearchParams(request.query);
  if (stage === "list") await jobs.listKeys(job, options.has("resumed"));
  else if (stage === "begin") await jobs.beginJob(job, options.has("force"));
  else if (stage === "finish") await jobs.finishJob(job);
  else throw invalid("job", "its stages are list, begin, step and finish");
  return {};
}

async function checkJob(
  node: LatticeNode,
  request: AdmittedRequest,
  job: AdmittedJob,
  input: Value | undefined,
): Promise<void> {
  const { action, functionName, handler, prefix } = job;
  checkFunctionName(functionName);
  demandForKey(node, request, functionName);
  if (action === "delete") {
    if (deletesFunction(job)) checkDeletable(node, functionName);
    return;
  }
  if (node.registry.find(functionName).isStateless)
    throw invalid("job", `${functionName} has no state, and so no keys`);
  if (action === "migrate") return;
  const { isQuery, schema, permission = "call" } = node.registry.operation(functionName, handler);
  if (isQuery || isInternalName(handler)) throw invalid("job", `${handler} is not a handler`);
  if (!isGrantedForPrefix(request.principal, permission, functionName, prefix))
    throw denial(request.principal, permission, functionName, `${prefix}*`);
  if (schema !== undefined) await applySchema(schema, input);
}

function checkDeletable(node: LatticeNode, functionName: string): void {
  if (builtInFunctions.includes(functionName))
    throw invalid("job", `${functionName} holds the cluster's own keys`);
  checkRemoved(node.parts, functionName);
}

/** Appends a checksum, because a mistyped id would run the handler on every key again. */
function sealed(stem: string, seal: string): string {
  return `${stem}-${idOf([stem, seal]).slice(0, 8)}`;
}

async function planOf(node: LatticeNode, job: AdmittedJob, seal: string): Promise<JobPlan> {
  const { addresses, clusterNow, foundation, routes } = node.parts;
  const id =
    job.id || sealed(`${Math.floor(clusterNow())}-${foundation.platform.ids.unique()}`, seal);
  const codes = await survey(node, "functionVersion", [job.functionName]);
  return {
    id,
    startedAt: Number.parseInt(id),
    partitions: job.isOneKey
      ? [addresses.of(job.functionName, job.prefix).partition]
      : Array.from({ length: routes.partitionCount }, (_, partition) => partition),
    stepTimeoutMs: stepTimeoutMs(node, job),
    nodes: membersOf(node).map((member) => ({ node: member.id, ...codes.get(member.id) })),
  };
}

function forward(node: LatticeNode, step: AdmittedJob & JobStep): Promise<StepResult> {
  const { routes, requests } = node.parts;
  const { partition } = step;
  if (partition >= routes.partitionCount) throw invalid("job", `no partition ${partition}`);
  const timeoutMs = stepTimeoutMs(node, step);
  return requests.askPrimary(partition, stepOperation, step, { timeoutMs });
}

function stepTimeoutMs({ registry }: LatticeNode, { functionName }: AdmittedJob): number {
  return Math.min(limits.deadlineMsMax, (registry.deadlineMsOf(functionName) ?? 0) + stepMarginMs);
}
