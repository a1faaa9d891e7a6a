/**
 * The requests between the node that runs a task and the primary of its key. All are safe to
 * repeat.
 */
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
  /** Suspends the task. Like `end`, this gives up the run's claim. */
  | { readonly type: "suspend"; readonly wake: Wake }
  | { readonly type: "end"; readonly outcome: Outcome };

export type Notes = readonly (readonly [name: string, data: Uint8Array])[];

export interface HandlerCall extends RunName {
  readonly name: string;
  readonly handler: string;
  readonly input: Uint8Array;
  readonly principal: string;
}

export type Heartbeat = RunName & Pick<Report, "awaited">;

/** Records a run's progress. The answer is `null` if the run has lost its claim. */
export const reportOperation: RequestName<Report, Notes | null> = "(task-report)";
/** Runs a handler for `task.call`. The answer is `null` if the run has lost its claim. */
export const callOperation: RequestName<HandlerCall, Outcome | null> = "(task-call)";
/** Keeps claims alive. The answer says for each run whether it should send a report to receive news. */
export const heartbeatOperation: RequestName<readonly Heartbeat[], readonly boolean[]> =
  "(task-heartbeat)";
/** Notifies the node of a run that the claim with this id has ended. */
export const nudgeOperation: RequestName<string, null> = "(task-nudge)";

export const heartbeatMs = 1_000;
export const requestTimeoutMs = 10_000;

/** Returns an entity's primary as far as this node knows, or "" if there is none. */
export function primaryOf({ self, partitions, routes }: Runtime, entity: EntityName): NodeId {
  const partition = partitions.partitionOf(entity);
  return partitions.isPrimary(partition) ? self : routes.primaryOf(partition);
}
