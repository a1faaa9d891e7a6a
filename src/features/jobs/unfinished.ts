/**
 * Remembers each job that has begun to run its handler and has not finished, so that repeating the
 * command does not run the handler twice on the keys that are done.
 *
 * Like a list (`stored-list.ts`), the job's id is a call record of a deleted internal key, which is
 * named after the work. It has the number 0, so that backups keep it.
 */
import { hash53 } from "../../codec/hash53.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import { jobRememberedMs } from "../../model/job.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { TurnOperation } from "../../runtime/operations.ts";
import { lastingMs } from "../../runtime/turns/retention.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import type { AdmittedJob } from "./job-turn.ts";
import { listFunction } from "./starting-keys.ts";
import { askKey, withMajority, writing } from "./stored-list.ts";

const beginOperation = "(job-begin)";
const finishOperation = "(job-finish)";

/**
 * Notes that a job begins. It is safe to repeat.
 * @param isForced whether it replaces an unfinished job with the same work
 * @throws LatticeError `failed_precondition` if there is such a job, `unavailable`
 */
export async function beginJob(
  runtime: Runtime,
  job: AdmittedJob,
  isForced: boolean,
): Promise<void> {
  const input = { id: job.id, isForced };
  const other = (await askKey(runtime, keyOf(job), beginOperation, input)) as string | null;
  if (other === null) return;
  const why = "the same job has begun before and is not finished, so some keys would run it twice";
  const mayResume = runtime.clusterNow() < Number.parseInt(other) + jobRememberedMs;
  const way = mayResume ? `to continue it, add --resume ${other}` : "it is too old to be resumed";
  const message = `${why}: ${way}; to run the handler on every key again, add --force`;
  throw new LatticeError("failed_precondition", message);
}

/** Notes that a job's handler has run on all its keys. @throws LatticeError `unavailable` */
export async function finishJob(runtime: Runtime, job: AdmittedJob): Promise<void> {
  await askKey(runtime, keyOf(job), finishOperation, job.id);
}

export function unfinishedOperations(runtime: Runtime): Record<string, TurnOperation> {
  const { values, clusterNow } = runtime;
  const ended = { below: 1, until: 0 };
  return {
    [beginOperation]: withMajority(runtime, (draft, turn) => {
      const { id, isForced } = values.decode(turn.request.input) as {
        id: string;
        isForced: boolean;
      };
      const others = draft.entity.dedupe.records(clusterNow()).filter((one) => one.caller !== id);
      if (others.length > 0 && !isForced) return others[0]!.caller;
      writing(draft, turn);
      for (const { caller } of others) draft.envelope.endCalls({ caller, ...ended });
      const name = { caller: id, number: 0, path: "", received: 0, settled: 0, digest: 0 };
      const until = Math.ceil(clusterNow() + lastingMs);
      draft.recordResult({ ...name, until, outcome: okOutcome(noBytes) });
      return null;
    }),
    [finishOperation]: withMajority(runtime, (draft, turn) => {
      const caller = values.decode(turn.request.input) as string;
      if (!draft.entity.dedupe.knows(caller)) return;
      writing(draft, turn);
      draft.envelope.endCalls({ caller, ...ended });
    }),
  };
}

/** The principal does not count, because a colleague who repeats the command does the same harm. */
function keyOf({ functionName, prefix, handler, input }: AdmittedJob): EntityName {
  return entityName(listFunction, idOf([functionName, prefix, handler, hash53(input)]));
}
