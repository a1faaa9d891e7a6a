/** Runs one step of a job on the primary of a partition. Any later primary can run the next. */
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import {
  deletesFunction,
  examplesMax,
  jobRememberedMs,
  noCounts,
  type JobCounts,
  type JobStep,
  type StepResult,
} from "../../model/job.ts";
import { sharesWithinKeys } from "../../model/memory-shares.ts";
import { pause } from "../../platform/pause.ts";
import { readableText } from "../../platform/readable-fields.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { walkKeys } from "../../runtime/scheduler/walk-keys.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import type { Entity } from "../../state/entity.ts";
import { versionOf } from "../../state/envelope/code-version.ts";
import { tryMigration } from "../migration/migration.ts";
import { runTurn, type AdmittedJob, type KeyOutcome } from "./job-turn.ts";
import { startingKeys } from "./starting-keys.ts";

type Step = AdmittedJob & JobStep;

export const stepOperation: RequestName<Step, StepResult> = "(job-step)";

/** A step ends after this time, or this many failures, all of which it reports. */
const stepMs = 1_000;
const failuresMax = 256;
const oldCodeLookMs = 50;
const errorLengthMax = 1_024;
/** A batch of keys is replicated before the next begins, so a call waits behind few of them. */
const batchMax = { keys: 16, bytes: 256 * 1024 };

/** @throws LatticeError; if it is retryable, the step may have been done in part */
export async function runStep(runtime: Runtime, step: Step): Promise<StepResult> {
  const { clock } = runtime.platform;
  if (isCalling(step)) checkRemembered(runtime, step);
  const untilAt = clock.now() + stepMs;
  const counts = noCounts();
  if (step.action === "migrate" && !(await outlastsOldCode(runtime, step, untilAt)))
    return { ...counts, next: step.after, at: Math.floor(runtime.clusterNow()) };
  let batch: Promise<void>[] = [];
  let bytes = 0;
  let next: string | null = null;
  for await (const [key, entity] of keysOf(runtime, step)) {
    bytes += entity.stateBytes;
    const visited = visit(runtime, step, counts, [key, entity]);
    // The walk may fail before the batch is awaited.
    visited.catch(noop);
    batch.push(visited);
    if (batch.length < Math.min(batchMax.keys, step.limit) && bytes < batchMax.bytes) continue;
    await Promise.all(batch);
    [batch, bytes] = [[], 0];
    const { changed, failed } = counts;
    if (changed + failed < step.limit && failed < failuresMax && clock.now() < untilAt) continue;
    next = key;
    break;
  }
  await Promise.all(batch);
  return { ...counts, next, at: Math.floor(runtime.clusterNow()) };
}

/**
 * Waits for the handlers that began before a deploy, which could write a key after the walk has
 * passed it. Returns false if some are still running at `untilAt`.
 */
async function outlastsOldCode(runtime: Runtime, step: Step, untilAt: number): Promise<boolean> {
  const { turns, platform, scheduler } = runtime;
  while (turns.hasReplacedHandler(step.functionName, step.partition)) {
    if (platform.clock.now() >= untilAt) return false;
    await pause(scheduler, oldCodeLookMs);
  }
  return true;
}

function isCalling({ action, isDryRun }: Step): boolean {
  return action === "call" && !isDryRun;
}

/** Yields the keys that a step concerns. */
async function* keysOf(runtime: Runtime, step: Step): AsyncGenerator<readonly [string, Entity]> {
  let existed: ((name: EntityName) => boolean) | undefined;
  if (step.after === "")
    await runtime.hooks.transactor?.settle(step.partition, [`${step.functionName}/${step.prefix}`]);
  for await (const [key, entity] of walkKeys(runtime, step)) {
    if (step.isOneKey && key !== step.prefix) return;
    // A rollback may bring the function back at any moment.
    if (deletesFunction(step)) checkRemoved(runtime, step.functionName);
    // Most partitions of a small job have no key, and so need not read a list.
    if (isCalling(step)) existed ??= await startingKeys(runtime, step);
    if (existed?.(entity.name) !== false) yield [key, entity];
  }
}

/** @throws LatticeError `failed_precondition` if any node defines the function */
export function checkRemoved({ registry }: Pick<Runtime, "registry">, functionName: string): void {
  if (registry.catalogue("all").some(({ name }) => name === functionName)) {
    throw new LatticeError(
      "invalid_argument",
      `${functionName} is still defined: remove it from all nodes first, or delete its keys from a handler`,
    );
  }
}

/** Checks that the keys still know of the job's earlier calls, and have room to remember more. */
function checkRemembered({ clusterNow, partitions, platform, self }: Runtime, step: Step): void {
  if (clusterNow() > step.since + jobRememberedMs) {
    const why = "after 24 hours, keys forget that its handler has run";
    const way = "start a new job with --force, and a handler that skips the keys that are done";
    throw new LatticeError("failed_precondition", `this job cannot go on: ${why}; ${way}`);
  }
  // The other half of this memory is left to the application, whose calls are refused without it.
  if (partitions.retryBytes > (platform.heapBytesMax * sharesWithinKeys.retries) / 2)
    throw new LatticeError(
      "overloaded",
      `${self} has too little memory left to deduplicate more of the job's calls`,
    );
}

/** Acts on a key if the job concerns it, and counts the outcome. */
async function visit(
  runtime: Runtime,
  job: AdmittedJob,
  counts: JobCounts,
  [key, entity]: readonly [string, Entity],
): Promise<void> {
  const hasEvents = entity.feedIfAny !== undefined && !entity.dead;
  if (entity.isBlank && !(job.action === "delete" && hasEvents)) return;
  if (entity.hasExpired(runtime.expiryNow())) {
    if (job.action === "call") return;
    counts.expired += 1;
  }
  let outcome: KeyOutcome = "changed";
  if (job.action === "migrate") outcome = await migrateKey(runtime, job, counts, [key, entity]);
  else if (!job.isDryRun) outcome = await runTurn(runtime, job, key);
  counts.keys += 1;
  if (typeof outcome === "object")
    counts.failed = counts.failures.push({ key, error: outcome.error.slice(0, errorLengthMax) });
  else if (outcome === "changed" && ++counts.changed <= examplesMax) counts.examples.push(key);
}

/** Migrates a key unless it is up to date, and counts the version at which that leaves it. */
async function migrateKey(
  runtime: Runtime,
  job: AdmittedJob,
  { versions }: JobCounts,
  [key, entity]: readonly [string, Entity],
): Promise<KeyOutcome> {
  const registered = runtime.registry.find(job.functionName);
  const { code } = registered;
  const from = versionOf(entity);
  let outcome: KeyOutcome = "unchanged";
  if (code.migrates && from < code.version)
    outcome = job.isDryRun ? outcomeOfTrial(entity, registered) : await runTurn(runtime, job, key);
  const version = outcome === "changed" && !job.isDryRun ? code.version : from;
  versions[version] = (versions[version] ?? 0) + 1;
  return outcome;
}

function outcomeOfTrial(entity: Entity, registered: RegisteredFunction): KeyOutcome {
  try {
    tryMigration(entity, registered);
    return "changed";
  } catch (error) {
    return { error: readableText(messageOf(error)) };
  }
}
