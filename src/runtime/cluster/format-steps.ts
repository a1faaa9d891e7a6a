/** The cluster formats, as steps from each to the next. Every release adds one step. */
import type { FormatStages } from "../../wire/messages.ts";

/** The version of what a cluster stores. Each format came with the protocol of the same number. */
export type Format = typeof firstFormat | FormatStep["format"];
export type FormatStep = (typeof formatSteps)[number];

interface Step {
  /** The cluster format that the step leads to. */
  readonly format: number;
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

export const formatSteps = [
  {
    format: 9,
    field: "stage",
    logVersion: 2,
    bucketFormat: 1,
    unlocks: ["consistent backups", "tasks", "transactions", "deploys"],
  },
  {
    format: 10,
    field: "stage10",
    logVersion: 3,
    bucketFormat: 1,
    unlocks: [
      "tables",
      "cold keys",
      "a bucket",
      "very large keys and partitions",
      "delivering sends in batches",
      "events that pass a stuck follower",
      "keeping the rejected messages of sinks",
      "keeping more than 128 failed sends",
      "keeping and retrying failed tasks",
      "shutting out old nodes after a restore",
    ],
  },
  {
    format: 11,
    field: "stage11",
    logVersion: 4,
    bucketFormat: 2,
    unlocks: [
      "more room for the rejected messages of sinks",
      "migrating once through splits",
      "smaller uploads to a bucket",
      "unique values",
    ],
  },
  {
    format: 12,
    field: "stage12",
    logVersion: 5,
    bucketFormat: 3,
    unlocks: ["cursors that reveal nothing", "transactions between any keys"],
  },
] as const satisfies readonly Step[];
