/** The steps with which nodes commit a transaction. `commitment/README.md` says what each means. */
import type { EntityName, NodeId } from "../model/ids.ts";
import type { SeenPosition } from "../model/log-position.ts";

/** Whether a branch confirms and releases the keys that it has only read, and how safe their state must be. */
export const validations = ["no", "in memory", "on disk"] as const;
export type Validation = (typeof validations)[number];

/**
 * What a branch tells its coordinator about locks: that an older attempt wants one of its keys, that it
 * has released them all since, that it has begun to wait for a lock, or that it waits no longer.
 */
export const lockReports = ["wounded", "spared", "waits", "goes on"] as const;
export type LockReport = (typeof lockReports)[number];

export interface PrepareStep {
  readonly type: "prepare";
  readonly attempt: string;
  /** The id of the branch that the coordinator knows. */
  readonly branch: string;
  /** The key that decides the attempt, or "" if the branch is to store nothing. */
  readonly decider: EntityName;
  /** Whether that key belongs to this branch. */
  readonly decides: boolean;
  readonly validates: Validation;
  readonly inSession: boolean;
}

export interface PreparedStep {
  readonly type: "prepared";
  readonly attempt: string;
  /** The keys that now have an intent. */
  readonly written: readonly EntityName[];
  /** Whether the branch still holds keys that it has only read. */
  readonly holdsReads: boolean;
  readonly seen: readonly SeenPosition[];
}

export interface DecideStep {
  readonly type: "decide";
  readonly attempt: string;
  /** All keys that have an intent, and the nodes that have stored them. */
  readonly written: readonly EntityName[];
  readonly nodes: readonly NodeId[];
}

/** Names a key that is safely rid of an attempt's intent. */
export type Applied = readonly [attempt: string, key: EntityName];

export type Step =
  | PrepareStep
  | PreparedStep
  | DecideStep
  | { readonly type: "unprepared"; readonly attempt: string; readonly problem: string }
  | { readonly type: "apply" | "abort" | "drop"; readonly attempt: string }
  | { readonly type: "applied"; readonly keys: readonly Applied[] }
  | { readonly type: "report"; readonly attempt: string; readonly report: LockReport };

export interface StepMessage {
  readonly type: "step";
  readonly step: Step;
}
