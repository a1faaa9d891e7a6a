/**
 * The format of a bucket. Like that of a data folder, it rises only once the cluster can no longer
 * go back, and then keeps earlier releases from loading what they may not understand.
 */
import { stagesOf, stepDemandedAt } from "../../../runtime/cluster/format-stage.ts";
import { newestStep } from "../../../runtime/cluster/format-steps.ts";
import type { FormatStages } from "../../../wire/messages.ts";
import type { Instant } from "./instant.ts";

export const firstBucketFormat = 1;
export const newestBucketFormat = newestStep.bucketFormat;

/** The format that a cluster writes at these upgrade stages. */
export function bucketFormatAt(stages: FormatStages): number {
  return stepDemandedAt(stages)?.bucketFormat ?? firstBucketFormat;
}

/** The upgrade stages of the cluster that saved an instant. Every such cluster had reached format 10. */
export function stagesAt({ stages }: Instant): FormatStages {
  return stagesOf(stages ?? { stage: "native", stage10: "native" });
}
