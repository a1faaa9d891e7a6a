/** Random walks, by seed, and the shortest trace that still breaks a promise. */
import { chanceOf, type Chance } from "./chance.ts";
import type { Event, Machine, Violation } from "./machine.ts";

export interface Walk<World> extends Machine<World> {
  /** Steps, of which some may turn out to be impossible. */
  readonly length: number;
  /** Begins a walk: what it returns draws one event after the other. */
  readonly steer: (chance: Chance) => (world: World) => Event | undefined;
}

export interface WalkResult<World> {
  readonly violation: Violation | null;
  readonly stepCount: number;
  readonly world: World;
}

export function walk<World>(plan: Walk<World>, seed: number): WalkResult<World> {
  const next = plan.steer(chanceOf(seed * 7_919 + 13));
  const world = plan.begin();
  const events: Event[] = [];
  for (let step = 0; step < plan.length; step++) {
    const event = next(world);
    if (event === undefined) break;
    if (plan.apply(world, event)) events.push(event);
  }
  const problem = plan.judge(world, chanceOf(seed));
  return {
    violation: problem === null ? null : { problem, events, seed },
    stepCount: events.length,
    world,
  };
}

/** Runs a trace again, and lets it come to rest by one schedule after the other until a promise breaks. */
export function replay<World>(
  machine: Machine<World>,
  events: readonly Event[],
  seeds: readonly number[],
): Violation | null {
  for (const seed of seeds) {
    const world = machine.begin();
    for (const event of events) machine.apply(world, event);
    const problem = machine.judge(world, chanceOf(seed));
    if (problem !== null) return { problem, events, seed };
  }
  return null;
}

/** Takes out whatever is not needed for a violation of the same promise. */
export function shrink<World>(machine: Machine<World>, found: Violation): Violation {
  const seeds = [found.seed, 1, 2, 3];
  let best = found;
  for (let size = Math.ceil(found.events.length / 2); size >= 1;) {
    let isShorter = false;
    for (let at = 0; at < best.events.length;) {
      const rest = [...best.events.slice(0, at), ...best.events.slice(at + size)];
      const next = replay(machine, rest, seeds);
      if (next?.problem.slice(0, 2) === found.problem.slice(0, 2)) {
        best = next;
        isShorter = true;
      } else at += size;
    }
    if (size > 1) size = Math.ceil(size / 2);
    else if (!isShorter) break;
  }
  const world = machine.begin();
  return { ...best, events: best.events.filter((event) => machine.apply(world, event)) };
}
