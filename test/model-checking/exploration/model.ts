/** A model with all that can be explored of it, by name. What its worlds are made of stays its own matter. */
import type { Violation } from "./machine.ts";
import { search, type Search } from "./search.ts";
import { tellStory, textOf } from "./traces.ts";
import { shrink, walk, type Walk } from "./walk.ts";

/** Rules that are broken, or kept in another way. */
export type Switches = Readonly<Record<string, true>>;

export interface Model {
  /** What it is a model of. */
  readonly subject: string;
  /** What happens in random runs. */
  readonly faults: string;
  /** The rules that can be broken, and what is wrong then. */
  readonly mutants: Readonly<Record<string, string>>;
  /** The promise that each of them breaks. */
  readonly promiseOf: (mutant: string) => string;
  /** Whether a known trace breaks that promise without the rule, and none with it. */
  readonly prove: (mutant: string) => boolean;
  /** Other ways to do it, which break nothing. */
  readonly variants: Readonly<Record<string, string>>;
  readonly profiles: Readonly<Record<string, (seed: number, switches: Switches) => Report>>;
  readonly searches: Readonly<Record<string, (most: number, switches: Switches) => SearchReport>>;
}

export interface Report {
  /** Steps of a walk, states of a search. */
  readonly count: number;
  /** The promise that was broken, if any. */
  readonly promise: string | null;
  /** Tells how. */
  readonly story: (() => string) | null;
}

export interface SearchReport extends Report {
  /** Whether there are no other states. */
  readonly isComplete: boolean;
}

/** Runs one walk. Its violation is told as the shortest trace. */
export function exploreWalk<World>(plan: Walk<World>, seed: number): Report {
  const { violation, stepCount } = walk(plan, seed);
  return reportOf(stepCount, violation, (found) => storyOf(plan, found));
}

function reportOf(
  count: number,
  violation: Violation | null,
  tell: (violation: Violation) => string,
): Report {
  if (violation === null) return { count, promise: null, story: null };
  return { count, promise: violation.problem.slice(0, 2), story: () => tell(violation) };
}

function storyOf<World>(plan: Walk<World>, violation: Violation): string {
  const shortest = shrink(plan, violation);
  return [
    `seed ${violation.seed}, ${JSON.stringify(plan.bounds)}`,
    tellStory(plan, shortest),
    textOf(shortest.events),
  ].join("\n");
}

export function exploreSearch<World>(given: Search<World>, statesMax: number): SearchReport {
  const { stateCount, isComplete, violation } = search(given, statesMax);
  return { ...reportOf(stateCount, violation, (found) => tellStory(given, found)), isComplete };
}
