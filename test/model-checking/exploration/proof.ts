/** A trace that shows why a rule is there: it breaks a promise without the rule, and none with it. */
import type { Machine } from "./machine.ts";
import { eventsOf } from "./traces.ts";
import { replay } from "./walk.ts";

export interface Proof {
  /** The promise, as `check.ts` of the model names it. */
  readonly promise: string;
  readonly trace: string;
}

/** By how many schedules a trace is brought to rest. */
const schedules = Array.from({ length: 12 }, (_, seed) => seed + 1);

export function holds<World>(
  { promise, trace }: Proof,
  withRule: Machine<World>,
  withoutRule: Machine<World>,
): boolean {
  const events = eventsOf(trace);
  if (replay(withRule, events, schedules) !== null) return false;
  return replay(withoutRule, events, schedules)?.problem.startsWith(promise) === true;
}
