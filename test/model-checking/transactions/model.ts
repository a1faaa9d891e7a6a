/** The model of transactions between keys of different partitions. */
import type { Event, Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { brokenRules } from "./broken-rules.ts";
import { judge } from "./check.ts";
import { apply, possible } from "./events.ts";
import { begin, newest, type Program, type World } from "./world.ts";

/**
 * A transfer that reads a third key, one in the opposite direction, an audit, and a withdrawal that
 * changes only its root.
 */
const programs: readonly Program[] = [
  { keys: [0, 1, 2], written: [0, 1] },
  { keys: [1, 0, 2], written: [1, 0, 2] },
  { keys: [2, 1, 0], written: [] },
  { keys: [2, 0], written: [2] },
];

function machineOf(count: number, broken: Switches): Machine<World> {
  return {
    bounds: { count, broken },
    begin: () => begin(programs.slice(0, count)),
    apply: (world, event) => apply(world, event, broken),
    judge: (world) => judge(world, broken),
    tell: (world, event) => {
      apply(world, event, broken);
      return `${event.join(" ")}: ${JSON.stringify(world.keys.map(newest))}`;
    },
  };
}

/** @param weights how much likelier than a fault each other event is */
function profileOf(weights: Budget): Model["profiles"][string] {
  const events = possible(begin(programs)).flatMap((event) => {
    const weight = weights[event[0]] ?? 1;
    return new Array<Event>(event[2] === 0 ? weight : Math.ceil(weight / 4)).fill(event);
  });
  return (seed, broken) =>
    exploreWalk<World>(
      {
        ...machineOf(programs.length, broken),
        length: 200,
        steer: (chance) => () => events[Math.floor(chance() * events.length)],
      },
      seed,
    );
}

function searchOf(count: number, budget: Budget): Model["searches"][string] {
  return (statesMax, broken) =>
    exploreSearch<World>(
      {
        ...machineOf(count, broken),
        budget: { write: 0, read: 0, search: 0, drop: 0, crash: 0, failover: 0, cut: 0, ...budget },
        possible: (world, left) => possible(world).filter(([type]) => left[type] !== 0),
      },
      statesMax,
    );
}

export const transactionModel: Model = {
  subject: "transactions",
  faults: "crashes, takeovers, deposed primaries, lost locks and power cuts",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: (name) => brokenRules[name]!.promise,
  prove: (name) => {
    const { programCount = 3, ...proof } = brokenRules[name]!;
    return holds(proof, machineOf(programCount, {}), machineOf(programCount, { [name]: true }));
  },
  variants: {},
  profiles: {
    calls: profileOf({
      go: 40,
      write: 12,
      read: 16,
      search: 8,
      deliver: 8,
      forget: 4,
      ask: 8,
      hear: 8,
    }),
    faults: profileOf({ go: 24, search: 4, deliver: 4, forget: 4, ask: 8, hear: 8, failover: 2 }),
  },
  searches: {
    faults: searchOf(1, { go: 14, failover: 1, cut: 1 }),
    calls: searchOf(1, { go: 12, write: 1, read: 2, drop: 1 }),
    searches: searchOf(1, { go: 12, search: 2, failover: 1 }),
    rivals: searchOf(2, { go: 24 }),
  },
};
