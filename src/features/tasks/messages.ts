/**
 * The requests between the node that runs a task and the primary of its key. All are safe to
 * repeat.
 */
import type { TaskError } from "../../definition/task-view.ts";
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Outcome, StepRecord, Wake } from "./stored-task.ts";

/** Identifies one run of one task. */
export interface RunName {
  readonly entity: EntityName;
  readonly token: string;
  readonly claim: string;
}

/**
 * A running task's report to the primary, with the changes since its last report. Each run has at
 * most one report in flight.
 */
export interface Report extends RunName {
  /**
   * The report's sequence number, from 1, so that a report that arrives twice takes effect once.
   */
  readonly number: number;
  readonly changes: readonly Change[];
  /** The names of the notifications that the run is waiting for. */
  readonly awaited: readonly string[];
}

export type Change =
  | { readonly type: "step"; readonly name: string; readonly record: StepRecord }
  | { readonly type: "event"; readonly name: string; readonly data: Uint8Array }
  /** Names the records that a forced retry has not reached. */
  | { readonly type: "excuse"; readonly names: readonly string[] }
  /** Gives up the claim, because the code has skipped a record. The task waits for other code. */
  | { readonly type: "stop"; readonly error: TaskError }
  /** Suspends the task. Like `end`, this gives up the current run's exclusive claim on the task. */
  | { readonly type: "suspend"; readonly wake: Wake }
  | { readonly type: "end"; readonly outcome: Outcome };

/** Notifications, each with the cluster time at which it was sent, if that is recorded. */
export type Notes = readonly (readonly [name: string, data: Uint8Array, at?: number])[];

export interface HandlerCall extends RunName {
  readonly name: string;
  readonly handler: string;
  readonly input: Uint8Array;
  readonly principal: string;
  readonly isAlone: boolean;
  /** The order to record with the outcome, if the run knows it already. */
  readonly order?: number;
}

export type Heartbeat = RunName & Pick<Report, "awaited">;

/**
 * The request that records a running task's progress. The answer is `null` if the sender has lost
 * its exclusive claim on the task.
 */
export const reportOperation: RequestName<Report, Notes | null> = "(task-report)";
/**
 * The request that runs a handler for `task.call`. The answer is `null` if the sender has lost its
 * exclusive claim on the task.
 */
export const callOperation: RequestName<HandlerCall, Outcome | null> = "(task-call)";
/**
 * The request that tells a primary which task runs are still alive. The answer says for each run
 * whether it should report to the primary, because it has a notification or has lost its claim on
 * the task.
 */
export const heartbeatOperation: RequestName<readonly Heartbeat[], readonly boolean[]> =
  "(task-heartbeat)";
/**
 * The request that makes a run check its claim. The input is the claim's id. The answer says whether
 * the node has that run.
 */
export const nudgeOperation: RequestName<string, boolean> = "(task-nudge)";

export const heartbeatMs = 1_000;
export const requestTimeoutMs = 10_000;

/** Returns an entity's primary as far as this node knows, or "" if there is none. */
export function primaryOf({ self, partitions, routes }: Runtime, entity: EntityName): NodeId {
  const partition = partitions.partitionOf(entity);
  return partitions.isPrimary(partition) ? self : routes.primaryOf(partition);
}
