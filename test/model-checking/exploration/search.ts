/**
 * Exhaustive search for tiny bounds: every state that can be reached is brought to rest and judged. How often
 * each fault may happen is a budget; what has none is free.
 */
import { createHash } from "node:crypto";
import { chanceOf } from "./chance.ts";
import type { Event, Machine, Violation } from "./machine.ts";

export type Budget = Readonly<Record<string, number>>;

export interface Search<World> extends Machine<World> {
  readonly budget: Budget;
  /** What may happen next, and perhaps more: `apply` refuses the rest. */
  readonly possible: (world: World, budget: Budget) => Event[];
}

export interface SearchResult {
  readonly stateCount: number;
  /** Whether there are no other states. */
  readonly isComplete: boolean;
  readonly violation: Violation | null;
}

interface Reached {
  readonly state: string;
  readonly budget: Budget;
  readonly events: readonly Event[];
}

export function search<World>(given: Search<World>, statesMax: number): SearchResult {
  const state = JSON.stringify(given.begin());
  let layer: Reached[] = [{ state, budget: given.budget, events: [] }];
  const seen = new Set<string>([keyOf(layer[0]!)]);
  let stateCount = 0;
  while (layer.length > 0) {
    const next: Reached[] = [];
    for (const reached of layer) {
      stateCount += 1;
      if (stateCount > statesMax) return { stateCount, isComplete: false, violation: null };
      const seed = 1 + (stateCount % 7);
      const problem = given.judge(JSON.parse(reached.state) as World, chanceOf(seed));
      const { events } = reached;
      if (problem !== null) {
        return { stateCount, isComplete: false, violation: { problem, events, seed } };
      }
      for (const after of successors(given, reached)) {
        const key = keyOf(after);
        if (seen.has(key)) continue;
        seen.add(key);
        next.push(after);
      }
    }
    layer = next;
  }
  return { stateCount, isComplete: true, violation: null };
}

function keyOf({ state, budget }: Reached): string {
  return createHash("md5").update(state).update(JSON.stringify(budget)).digest("base64");
}

function successors<World>({ possible, apply }: Search<World>, reached: Reached): Reached[] {
  const { state, budget, events } = reached;
  return possible(JSON.parse(state) as World, budget).flatMap((event) => {
    const world = JSON.parse(state) as World;
    if (!apply(world, event)) return [];
    const [type] = event;
    const left = budget[type];
    const rest = left === undefined ? budget : { ...budget, [type]: left - 1 };
    return [{ state: JSON.stringify(world), budget: rest, events: [...events, event] }];
  });
}
