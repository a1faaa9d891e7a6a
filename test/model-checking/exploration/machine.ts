/**
 * What a model has to be in order to be explored: a state, as plain data that can be copied and compared, and
 * events that change it. An event is plain data too. One that is not possible at the moment changes nothing, so
 * that a trace stays a trace when events are taken out of it.
 */
import type { Chance } from "./chance.ts";

export type Event = readonly [type: string, ...(number | string)[]];

export interface Machine<World> {
  /** Its size and its rules, for reports. */
  readonly bounds: unknown;
  readonly begin: () => World;
  /** Returns whether the event was possible. */
  readonly apply: (world: World, event: Event) => boolean;
  /** Ends the faults, lets everything come to rest, and says which promise is broken, if any. */
  readonly judge: (world: World, chance: Chance) => string | null;
  /** Applies an event, and tells in words what happened. */
  readonly tell: (world: World, event: Event) => string;
}

export interface Violation {
  /** Begins with the name of the promise, of two characters. */
  readonly problem: string;
  readonly events: readonly Event[];
  /** Of the schedule by which it comes to rest. */
  readonly seed: number;
}
