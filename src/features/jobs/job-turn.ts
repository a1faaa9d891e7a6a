/** Runs a job's action on one key that this node leads. */
import { callBackOff, fullJitterMs } from "../../model/back-off.ts";
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { jobRememberedMs, type Job } from "../../model/job.ts";
import { pause } from "../../platform/pause.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { deleteOperation } from "../../runtime/operations.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import type { TurnRequest } from "../../runtime/turns/turn-request.ts";
import { migrateOperation } from "../migration/store.ts";

/** The operation that runs a handler for a job, as in `(each)recount`. */
export const eachPrefix = "(each)";
/** How long a key is retried after temporary failures, before it counts as failed. */
const patienceMs = 10_000;

/** A job that has been checked, with the id of its principal and its encoded input. */
export interface AdmittedJob extends Omit<Required<Job>, "input"> {
  readonly principal: string;
  readonly input: Uint8Array;
}

export type KeyOutcome = "changed" | "unchanged" | { readonly error: string };

/** @throws LatticeError `unavailable` if the key's partition has moved, or its majority is lost or slow */
export async function runTurn(
  runtime: Runtime,
  job: AdmittedJob,
  key: string,
): Promise<KeyOutcome> {
  const { turns, partitions, platform, scheduler, self } = runtime;
  const address = runtime.addresses.of(job.functionName, key);
  const operations = {
    migrate: migrateOperation,
    call: eachPrefix + job.handler,
    delete: deleteOperation,
  };
  const metadata = metadataOf(runtime, job, key);
  const call = { address, operation: operations[job.action], input: job.input, metadata };
  const isLed = (): boolean => partitions.replica(address.partition)?.showsAll === true;
  const untilAt = platform.clock.now() + patienceMs;
  for (let attempt = 0; ; attempt++) {
    const outcome = await new Promise<TurnOutcome>((settle) =>
      turns.submitOwn({ settle, ...call }),
    );
    if (outcome.type === "ok") return outcome.fromDedupe ? "unchanged" : "changed";
    if (!isLed() || outcome.type !== "failed" || outcome.error.code === "not_owner")
      throw new LatticeError("unavailable", `${self} no longer leads ${address.name}`);
    const { retryable, indeterminate, retryAfterMs = 0 } = outcome.error;
    const delayMs = retryAfterMs + fullJitterMs(callBackOff, attempt, platform.random);
    if (!(retryable || indeterminate) || platform.clock.now() + delayMs > untilAt)
      return failureOf(runtime, outcome.error, call);
    await pause(scheduler, delayMs);
  }
}

/**
 * Returns the outcome of a key that is not tried again.
 * @throws LatticeError `unavailable` if only its nodes or disks were slow, so that the step is repeated
 */
function failureOf(
  { turns, partitions }: Runtime,
  error: LatticeError,
  { address }: Pick<TurnRequest, "address">,
): KeyOutcome {
  const lacksDisks = partitions.replica(address.partition)?.disksFail === true;
  const isSlow =
    error.code === "unavailable"
      ? lacksDisks
      : ["indeterminate", "overloaded"].includes(error.code);
  // What a handler has thrown has a cause.
  if (isSlow && error.cause === undefined) throw new LatticeError("unavailable", error.message);
  return { error: turns.meter.failures.thrownFor(error) ?? error.message };
}

function metadataOf(runtime: Runtime, job: AdmittedJob, key: string): CallMetadata {
  const { store, platform, clusterNow } = runtime;
  const { principal } = job;
  // The job does not come back to a key, so its change must survive a crash.
  const metadata = { ...plainMetadata, principal, acks: "kept", whenSplit: "refuse" } as const;
  if (job.action !== "call") return metadata;
  // Each key has its own idempotency key, because the calls that its handler makes inherit it.
  const caller = idOf([job.id, key]);
  const endsAt = Math.ceil(clusterNow() + jobRememberedMs);
  return {
    ...metadata,
    caller,
    endsAt,
    ageTime: store.timeAt(platform.clock.now()),
    ageId: caller,
  };
}
