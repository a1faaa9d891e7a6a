/** What the node that runs a task and the primary of its key ask each other. All can be repeated. */
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Outcome, StepRecord, Wake } from "./stored-task.ts";

/** One run of one task. */
export interface RunName {
  readonly entity: EntityName;
  readonly token: string;
  readonly claim: string;
}

/** What a run has done since its last report. It has one report in flight at most. */
export interface Report extends RunName {
  /** From 1: a report that arrives twice takes effect once. */
  readonly number: number;
  readonly changes: readonly Change[];
  /** The notifications that it waits for. */
  readonly awaited: readonly string[];
}

export type Change =
  | { readonly type: "step"; readonly name: string; readonly record: StepRecord }
  | { readonly type: "event"; readonly name: string; readonly data: Uint8Array }
  /** These two give up the claim. */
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

/** Input and answer of each request. `null`: the run has lost its claim. */
export interface Requests {
  "(task-report)": [Report, Notes | null];
  "(task-call)": [HandlerCall, Outcome | null];
  /** Answers for each run whether it should report, to learn something. */
  "(task-heartbeat)": [readonly Heartbeat[], readonly boolean[]];
  /** To the node of a run: its claim, which has ended. */
  "(task-nudge)": [string, null];
}

export const heartbeatMs = 1_000;
export const requestTimeoutMs = 10_000;

/** Asks once. */
export function ask<N extends keyof Requests>(
  { requests }: Runtime,
  node: NodeId,
  [operation, input]: readonly [N, Requests[N][0]],
  timeoutMs = requestTimeoutMs,
): Promise<Requests[N][1]> {
  return requests.ask(node, { operation, functionName: "", input, timeoutMs, isWanted });
}

function isWanted(): boolean {
  return true;
}

/** As far as this node knows; "" for none. */
export function primaryOf({ self, partitions, routes }: Runtime, entity: EntityName): NodeId {
  const partition = partitions.partitionOf(entity);
  return partitions.isPrimary(partition) ? self : routes.primaryOf(partition);
}
