/** Counts, lists, redelivers and discards permanently refused sends. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { intervention } from "../../runtime/interventions.ts";
import { FailedSendIndex } from "./failed-send-index.ts";
import {
  discard,
  discardOperation,
  failedSendOperation,
  redeliver,
  redeliverOperation,
} from "./failed-send-operations.ts";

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
      [redeliverOperation]: failedSendOperation(runtime, redeliver),
      [discardOperation]: intervention(failedSendOperation(runtime, discard)),
    },
    onCommit: (partition, entity, cause) => {
      if (cause !== "fork") index.entityChanged(partition, entity);
    },
    onPartition: (partition, leads) => {
      if (!leads) index.partitionEnded(partition);
    },
    reports: { refusedCount: () => index.count },
  } satisfies Hooks & { index: FailedSendIndex };
};
