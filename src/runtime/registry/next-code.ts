/** What a deploy and the features tell each other about code that replaces the running one. */
import type { Functions } from "../../definition/function-definition.ts";

export interface NextCode {
  /** Is the same whenever this code is loaded. It is "" for the code that the node was started with. */
  readonly id: string;
  readonly functions: Functions;
  /** Whether to wait only for what the code needs at once, as a rollback does. */
  readonly isUrgent: boolean;
  /**
   * Counts the sweeps, from 0 for none. Each indexes the keys that have been written since the one before.
   */
  readonly sweep: number;
}

/** An index is ready if the changes that it lacks take at most this long to index. */
export const backlogMsMax = 100;
/** The share that is shown for an index that is built, but has yet to catch up with the writes. */
export const almostReady = 0.99;

/** How far a node has built the indexes of the next code. */
export interface Preparation {
  /** From 0 to 1, which means built. */
  readonly share: number;
  readonly isSweeping: boolean;
  /** About how long the next sweep would take, or else the first search after the switch. */
  readonly backlogMs: number;
  /** Rises for as long as the work advances. */
  readonly stepCount: number;
  /** The functions whose indexes can be built only after the switch, for lack of memory. */
  readonly withoutRoom: readonly string[];
  /** Why the code must not run, or "". */
  readonly problem: string;
}

/** A switch from one release to another. */
export interface CodeSwitch {
  /** The cluster time at which the release was made. */
  readonly at: number;
  /** The ids of the new and the replaced code, as in `NextCode`. */
  readonly code: string;
  readonly previousCode: string;
  /** How long a switch back must be immediate. */
  readonly previousKeptMs: number;
}
