/** What the command line and the nodes exchange about a job: one action on many keys of a function. */
import type { NodeId, PartitionId } from "./ids.ts";

/** How long a key remembers that a job's handler has run on it. */
export const jobRememberedMs = 24 * 3_600_000;

export interface Job {
  readonly action: "migrate" | "call" | "delete";
  readonly functionName: string;
  readonly prefix: string;
  /** Whether the prefix is a whole key, and the only one that the job concerns. */
  readonly isOneKey?: boolean;
  readonly isDryRun: boolean;
  readonly handler?: string;
  /** The handler's input, as JSON. */
  readonly input?: string;
  /** The id from the job's plan. A handler takes effect once for each id and key. */
  readonly id?: string;
}

/** A node's answer to a job that it has checked. */
export interface JobPlan {
  readonly id: string;
  /** The cluster time at which the id was issued. */
  readonly startedAt: number;
  readonly partitions: readonly PartitionId[];
  readonly stepTimeoutMs: number;
  readonly nodes: readonly NodeCode[];
}

/** The code that a member of the cluster runs for a function. */
export interface NodeCode {
  readonly node: NodeId;
  /** 0 if the node lacks the function; absent if it does not answer. */
  readonly version?: number;
  readonly migrates?: boolean;
  /** How often the node has gone back to a lower version. It is absent if the node does not answer. */
  readonly rollbackCount?: number;
}

/** About a second of a job's work in one partition. A step is safe to repeat. */
export interface JobStep {
  readonly partition: PartitionId;
  /** The `next` of the step before, or "". */
  readonly after: string;
  /** The step ends once it has acted on this many keys. */
  readonly limit: number;
  /** A cluster time before the job first tried any of these keys. */
  readonly since: number;
}

export interface JobCounts {
  keys: number;
  /** The keys on which the action took effect, or would in a dry run. */
  changed: number;
  failed: number;
  /** The keys that have expired, but whose state is still kept. Handlers do not visit them. */
  expired: number;
  /** How many keys a migration has left at each version. */
  readonly versions: Record<number, number>;
  readonly failures: { readonly key: string; readonly error: string }[];
  /** The first few of the changed keys. */
  readonly examples: string[];
}

export interface StepResult extends JobCounts {
  /** Where the partition's next step begins, or `null` after its last key. */
  readonly next: string | null;
  /** The cluster time at which the step ended. */
  readonly at: number;
}

/** Whether a job deletes all keys of its function, which no node may then define. */
export function deletesFunction({ action, prefix }: Pick<Job, "action" | "prefix">): boolean {
  return action === "delete" && prefix === "";
}

export const examplesMax = 5;

export function noCounts(): JobCounts {
  return { keys: 0, changed: 0, failed: 0, expired: 0, versions: {}, failures: [], examples: [] };
}
