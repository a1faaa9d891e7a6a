/** The events of the model of locks. An event names a transaction, and for a message also a key. */
import { chanceOf } from "../../exploration/chance.ts";
import type { Event, Machine } from "../../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../../exploration/model.ts";
import type { Budget } from "../../exploration/search.ts";
import { transactionOf } from "../world.ts";
import { arrive, drop, release, serve } from "./branches.ts";
import { problemOf } from "./check.ts";
import { goOn, takeAnswer, takeReport, timeOut, withGuard } from "./coordinators.ts";
import { scenarios } from "./scenarios.ts";
import { begin, runningOf, type Scenario, type World } from "./world.ts";

/** A world that is not at rest after this many rounds of all its events never will be. */
const roundsMax = 100;

export function lockMachineOf(scenario: Scenario, broken: Switches): Machine<World> {
  const handlers = scenario.handlers.map((handler) => withGuard(handler, broken));
  const apply = (world: World, event: Event): boolean => {
    if (!happen(world, broken, handlers, event)) return false;
    for (const at of world.keys.keys()) serve(world, broken, at);
    return true;
  };
  return {
    bounds: { scenario, broken },
    begin: () => begin(scenario),
    apply,
    judge: (world) => {
      for (let round = 0; round < roundsMax; round++)
        if (possible(world).filter((event) => apply(world, event)).length === 0) break;
      return problemOf(world);
    },
    tell: (world, event) => {
      apply(world, event);
      const keys = world.keys.map(({ state, branches, waiting }) => ({
        state,
        held: branches.flatMap(({ holds }) => holds.map(({ name, mode }) => `${name} ${mode}`)),
        waiting: waiting.map(({ name }) => name),
      }));
      return `${event.join(" ")}: ${JSON.stringify(keys)}`;
    },
  };
}

/** What may happen next. A message that is said to overtake passes so many with the same address. */
function possible({ runs, keys, messages }: World, hasTimeouts = false): Event[] {
  const events = messages.map(({ type, attempt, at }): Event => [type, transactionOf(attempt), at]);
  const overtaking = events.map((event, index): Event => {
    const isAlike = (other: Event) => other.every((word, place) => word === event[place]);
    const passedCount = events.slice(0, index).filter(isAlike).length;
    return passedCount === 0 ? event : [...event, passedCount];
  });
  const steps = runs.flatMap(({ open, isAsleep, isDecided }, transaction): Event[] => {
    if (open !== null) return hasTimeouts ? [["timeout", transaction]] : [];
    return isDecided ? [] : [[isAsleep ? "wake" : "go", transaction]];
  });
  const sweeps = keys.flatMap(({ intent, branches }, at): Event[] =>
    intent === null && branches.length === 0 ? [] : [["sweep", at]],
  );
  return [...overtaking, ...steps, ...sweeps];
}

function happen(
  world: World,
  broken: Switches,
  handlers: Scenario["handlers"],
  [type, who, at, passedCount = 0]: Event,
): boolean {
  if (type === "sweep") return sweep(world, Number(who));
  const [run, handler] = [world.runs[Number(who)]!, handlers[Number(who)]!];
  if (type === "go") return goOn(world, broken, run, handler);
  if (type === "timeout") return timeOut(run, handler);
  if (type === "wake") {
    const wasAsleep = run.isAsleep;
    run.isAsleep = false;
    return wasAsleep;
  }
  const message = world.messages.filter(
    (each) => each.type === type && transactionOf(each.attempt) === who && each.at === at,
  )[Number(passedCount)];
  if (message === undefined) return false;
  world.messages.splice(world.messages.indexOf(message), 1);
  if (message.type === "call") arrive(world, broken, message.at, message.call);
  else if (message.type === "answer") takeAnswer(world, broken, message.call);
  else if (message.type === "release") release(world, message.at, message.attempt, message.names);
  else takeReport(world, broken, message, handler);
  return true;
}

/** The node of a key learns which attempts have ended. It applies their intent, and drops their branches. */
function sweep(world: World, at: number): boolean {
  const key = world.keys[at]!;
  const ended = key.branches.filter(({ attempt }) => runningOf(world, attempt) === undefined);
  for (const { attempt } of ended) drop(world, at, attempt);
  if (key.intent === null || runningOf(world, key.intent.attempt) !== undefined)
    return ended.length > 0;
  Object.assign(key, { state: key.intent.state, intent: null });
  return true;
}

/** A random walk through one of the scenarios. */
export const lockProfile: Model["profiles"][string] = (seed, broken) => {
  const all: readonly Scenario[] = Object.values(scenarios);
  const scenario = all[Math.floor(chanceOf(seed)() * all.length)]!;
  return exploreWalk<World>(
    {
      ...lockMachineOf(scenario, broken),
      length: 120,
      steer: (chance) => (world) => {
        const events = possible(world, scenario.hasTimeouts === true && chance() < 0.3);
        return events[Math.floor(chance() * events.length)];
      },
    },
    seed,
  );
};

/** A search of the first `count` transactions of a scenario. */
export function lockSearchOf(
  { handlers, hasTimeouts }: Scenario,
  count: number,
  budget: Budget = {},
): Model["searches"][string] {
  return (statesMax, broken) =>
    exploreSearch<World>(
      {
        ...lockMachineOf({ handlers: handlers.slice(0, count) }, broken),
        budget,
        possible: (world, left) =>
          possible(world, hasTimeouts).filter(([type]) => left[type] !== 0),
      },
      statesMax,
    );
}
