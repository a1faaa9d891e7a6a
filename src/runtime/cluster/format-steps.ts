/** The cluster formats, as steps from each to the next. */
import type { FormatStages } from "../../wire/messages.ts";

/** The version of what a cluster stores. */
export type Format = typeof firstFormat | FormatStep["format"];
export type FormatStep = (typeof formatSteps)[number];

interface Step {
  /** The cluster format that the step leads to. */
  readonly format: number;
  /** The first protocol version whose nodes know the format. */
  readonly protocol: number;
  /** The field that says how far a node is in this step. */
  readonly field: keyof FormatStages;
  /** The version that keeps earlier releases from opening a data folder after this step. */
  readonly logVersion: number;
  /** The version that keeps earlier releases from loading a bucket after this step. */
  readonly bucketFormat: number;
  /** The features that need the format, worded as `status` shows them to operators. */
  readonly unlocks: readonly string[];
}

export const firstFormat = 8;

/**
 * The steps up to `oldestFormat` are always finished. Their rows stay, because earlier releases
 * take a step that a handshake, a data folder or a bucket does not mention for unfinished.
 */
export const formatSteps = [
  { format: 9, protocol: 9, field: "stage", logVersion: 2, bucketFormat: 1, unlocks: [] },
  { format: 10, protocol: 10, field: "stage10", logVersion: 3, bucketFormat: 1, unlocks: [] },
  { format: 11, protocol: 11, field: "stage11", logVersion: 4, bucketFormat: 2, unlocks: [] },
  { format: 12, protocol: 12, field: "stage12", logVersion: 5, bucketFormat: 3, unlocks: [] },
  {
    format: 13,
    protocol: 15,
    field: "stage13",
    logVersion: 6,
    bucketFormat: 4,
    unlocks: ["calendar timers"],
  },
] as const satisfies readonly Step[];

export const newestStep = formatSteps.at(-1)!;
