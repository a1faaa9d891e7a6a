/** Counts, lists, redelivers and discards permanently refused sends. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { intervention } from "../../runtime/calls/interventions.ts";
import { FailedSendIndex } from "./failed-send-index.ts";
import {
  discard,
  discardOperation,
  discardPending,
  discardPendingOperation,
  failedSendOperation,
  forceRedeliver,
  forceRedeliverOperation,
  redeliver,
  redeliverOperation,
} from "./failed-send-operations.ts";
import { announce, announceOperation } from "./resend.ts";
import { resolveBatch, resolveBatchOperation } from "./resolve-batch.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    refusedCount(): number;
  }
}

export const failedSendsFeature = (runtime: Runtime) => {
  const index = new FailedSendIndex();
  return {
    index,
    operations: {
      [resolveBatchOperation]: intervention(resolveBatch(runtime)),
      [announceOperation]: announce(runtime),
      [redeliverOperation]: failedSendOperation(runtime, redeliver),
      [forceRedeliverOperation]: failedSendOperation(runtime, forceRedeliver),
      [discardOperation]: intervention(
        failedSendOperation(runtime, (...given) => discard(runtime, ...given)),
      ),
      [discardPendingOperation]: intervention(discardPending(runtime)),
    },
    onCommit: (partition, entity, cause) => {
      if (cause !== "fork") index.entityChanged(partition, entity);
    },
    onPartition: (partition, leads) => {
      if (!leads) index.partitionEnded(partition);
    },
    // A packed key's failed sends must be in the index, so a new primary reads it at once.
    upkeepAt: (_, { hasFailedSends }) => (hasFailedSends ? -Infinity : Infinity),
    reports: {
      refusedCount: () => index.count,
    },
    metrics: () => [
      {
        name: "refused_sends",
        help: "Failed sends that are kept for redelivery.",
        value: index.count,
      },
    ],
  } satisfies Hooks & { index: FailedSendIndex };
};
