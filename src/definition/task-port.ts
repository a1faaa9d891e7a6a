/** The internal API that a node gives to the tasks of sinks. */
import { portMember } from "./connector.ts";

/** How many steps may run at once on a node. Steps that pass the same object share its places. */
export interface PlaceLimits {
  /** The limit for steps that have not stalled. */
  readonly windowSize: number;
  /** The limit for all steps. */
  readonly placesMax: number;
}

/** The `concurrency` option of a step. */
export interface StepGroup {
  readonly group: string;
  readonly limit: number;
}

/** What a connector's task gets in addition to the ordinary `task`, under `portMember`. */
export interface TaskPort {
  /** Waits for a place, and resolves with the function that frees it. */
  takePlace(limits: PlaceLimits, isRetry: boolean): Promise<() => void>;
  takePlaceIn(group: StepGroup): Promise<() => void>;
}

export function taskPortOf(task: object): TaskPort {
  return (task as Record<typeof portMember, TaskPort>)[portMember];
}
