/** Jobs: migrate, call or delete all keys of a function, or those with a prefix. */
import { isThenable } from "../../model/any-realm.ts";
import { noop } from "../../model/empty.ts";
import type { NodeCode } from "../../model/job.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import {
  answering,
  deleteOperation,
  draftOperation,
  type TurnOperation,
} from "../../runtime/operations.ts";
import { eachPrefix, type AdmittedJob } from "./job-turn.ts";
import { listKeys, listOperation, listPartition } from "./starting-keys.ts";
import { runStep, stepOperation } from "./step.ts";
import { listOperations } from "./stored-list.ts";
import { beginJob, finishJob, unfinishedOperations } from "./unfinished.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    functionVersion(words: readonly string[]): Omit<NodeCode, "node">;
  }
}

interface Jobs extends Hooks {
  readonly listKeys: (job: AdmittedJob, isResumed: boolean) => ReturnType<typeof listKeys>;
  readonly beginJob: (job: AdmittedJob, isForced: boolean) => Promise<void>;
  readonly finishJob: (job: AdmittedJob) => Promise<void>;
}

export function jobsFeature(runtime: Runtime): Jobs {
  const { registry } = runtime;
  return {
    listKeys: (job, isResumed) => listKeys(runtime, job, isResumed),
    beginJob: (job, isForced) => beginJob(runtime, job, isForced),
    finishJob: (job) => finishJob(runtime, job),
    operations: {
      ...unfinishedOperations(runtime),
      ...listOperations(runtime),
      ...answering(listOperation, ({ input }) => listPartition(runtime, input)),
      ...answering(stepOperation, ({ input }) => runStep(runtime, input)),
      [eachPrefix]: handlerOfJob(runtime),
      [deleteOperation]: draftOperation(registry, (draft) => draft.delete(), { isUpkeep: true }),
    },
    reports: {
      functionVersion: ([name = ""]) => ({
        ...(registry.has(name) ? registry.find(name).code : { version: 0, migrates: false }),
        rollbackCount: registry.rollbackCountOf(name),
      }),
    },
  };
}

/** Runs a user's handler as housekeeping, and drops its result, which the key would have to keep. */
function handlerOfJob({ registry }: Runtime): TurnOperation {
  return {
    runsOn: "turn",
    isPrefix: true,
    resolve: ({ address, operation }) => {
      const handler = registry.operation(address.functionName, operation.slice(eachPrefix.length));
      const run = (context: unknown, input: unknown): unknown => {
        const draft = TurnContext.turnOf(context as TurnContext).draft!;
        // The key may have gone while this turn waited, and must not come back.
        if (draft.entity.isBlank || draft.hasExpired) return undefined;
        const result = handler.run(context, input);
        return isThenable(result) ? result.then(noop) : undefined;
      };
      return { ...handler, run, isUpkeep: true };
    },
  };
}
