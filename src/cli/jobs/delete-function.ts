/** `latticework state delete cart`: deletes the keys that a removed function has left behind. */
import { LatticeError } from "latticework";
import type { FunctionSummary } from "latticework/node";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import { givenNode } from "../given-node.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { Cluster } from "../state/cluster.ts";
import { keysOf } from "../state/copy-out.ts";
import { JobRun, planOf } from "./job-run.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [name = ""] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  const keyCount = await keyCountOf(name, cluster);
  if (invocation.options["dryRun"] === true) {
    const found = { function: name, deleted: 0, keys: keyCount };
    terminal.result(found, () => `${keysOf(keyCount)} of ${name} would be deleted`);
    return;
  }
  const question = `This deletes ${keysOf(keyCount)} of ${name} for good.`;
  if (invocation.options["yes"] !== true && !(await terminal.confirm(question))) {
    throw new UsageError(`${question} To confirm, add --yes`);
  }
  const deleted = await deleteByJob(cluster, terminal, name, keyCount);
  terminal.result({ function: name, deleted }, () => `${keysOf(deleted)} of ${name} deleted`);
  terminal.next(["status", ...givenNode(invocation)]);
};

/**
 * Counts the keys that a removed function has left behind.
 * @throws LatticeError if the function is still defined, or has no keys
 */
async function keyCountOf(name: string, cluster: Cluster): Promise<number> {
  const defined = await cluster.next().get<readonly FunctionSummary[]>("functions");
  if (defined.some((each) => each.name === name)) {
    const way = "remove it from all nodes first, or select keys with --prefix";
    throw new LatticeError("failed_precondition", `${name} is still defined: ${way}`);
  }
  const { undefinedFunctions } = await cluster.next().view("overview");
  const found = undefinedFunctions.find((each) => each.name === name);
  if (found !== undefined) return found.entities;
  const advice = didYouMean(
    name,
    undefinedFunctions.map((each) => each.name),
  );
  throw new LatticeError("not_found", `no removed function ${quote(name)} has keys${advice}`);
}

/** Returns the number of deleted keys. If an answer was lost, it relies on the earlier `keyCount`. */
async function deleteByJob(
  cluster: Cluster,
  terminal: Terminal,
  functionName: string,
  keyCount: number,
): Promise<number> {
  const job = { action: "delete", functionName, prefix: "", isDryRun: false } as const;
  const plan = await planOf(cluster, job);
  const options = { cluster, terminal, job, plan, rate: Number.MAX_SAFE_INTEGER };
  const { changed, isExact, failures } = await new JobRun(options).finishOrThrow();
  const [failure] = failures;
  if (failure === undefined) return isExact ? changed : Math.max(changed, keyCount);
  const target = JSON.stringify({ function: functionName, key: failure.key });
  throw new LatticeError("failed_precondition", `${target} was not deleted: ${failure.error}`);
}
