/** The model of transactions between keys of different partitions. */
import type { Event, Machine } from "../exploration/machine.ts";
import { exploreSearch, exploreWalk, type Model, type Switches } from "../exploration/model.ts";
import { holds } from "../exploration/proof.ts";
import type { Budget } from "../exploration/search.ts";
import { brokenRules } from "./broken-rules.ts";
import { judge } from "./check.ts";
import { apply, possible } from "./events.ts";
import { lockMachineOf, lockProfile, lockSearchOf } from "./locks/machine.ts";
import { scenarios } from "./locks/scenarios.ts";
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

/**
 * Keys 0 and 3 share a partition. One root changes the other of the two, and one only reads it. A
 * third stores intents in both, and an audit reads them.
 */
const homePrograms: readonly Program[] = [
  { keys: [0, 3, 1, 2], written: [0, 3, 1] },
  { keys: [3, 0, 1], written: [3, 1] },
  { keys: [1, 3, 0], written: [1, 3, 0] },
  { keys: [3, 1, 0], written: [] },
];

/**
 * Two roots change only the partition of keys 0 and 3, and wait for no disk. A third builds on
 * their changes and does wait, and an audit reads them.
 */
const acksPrograms: readonly Program[] = [
  { keys: [0, 3, 2], written: [0, 3], followsAcks: true },
  { keys: [1, 3, 0, 2], written: [1, 2] },
  { keys: [3, 0], written: [3, 0], followsAcks: true },
  { keys: [3, 1, 0], written: [] },
];

/**
 * The locks of these end with their handlers. Two pay key 0, which decides for them. A third is paid from
 * key 0 and decides itself, and a fourth reads key 0 and changes another.
 */
const linePrograms: readonly Program[] = [
  { keys: [1, 0], written: [1, 0], decider: 0 },
  { keys: [2, 0, 1], written: [2, 0], decider: 0 },
  { keys: [1, 0], written: [1, 0], decider: 1 },
  { keys: [2, 0], written: [2], decider: 2 },
];

function machineOf(all: readonly Program[], count: number, broken: Switches): Machine<World> {
  return {
    bounds: { count, broken },
    begin: () => begin(all.slice(0, count)),
    apply: (world, event) => apply(world, event, broken),
    judge: (world) => judge(world, broken),
    tell: (world, event) => {
      apply(world, event, broken);
      return `${event.join(" ")}: ${JSON.stringify(world.keys.map(newest))}`;
    },
  };
}

/** @param weights how much likelier than a fault each other event is */
function profileOf(weights: Budget, all = programs): Model["profiles"][string] {
  const events = possible(begin(all)).flatMap((event) => {
    const weight = weights[event[0]] ?? 1;
    return new Array<Event>(event[2] === 0 ? weight : Math.ceil(weight / 4)).fill(event);
  });
  return (seed, broken) =>
    exploreWalk<World>(
      {
        ...machineOf(all, all.length, broken),
        length: 200,
        steer: (chance) => () => events[Math.floor(chance() * events.length)],
      },
      seed,
    );
}

function searchOf(count: number, budget: Budget, all = programs): Model["searches"][string] {
  return (statesMax, broken) =>
    exploreSearch<World>(
      {
        ...machineOf(all, count, broken),
        budget: { write: 0, read: 0, search: 0, drop: 0, crash: 0, failover: 0, cut: 0, ...budget },
        possible: (world, left) => possible(world).filter(([type]) => left[type] !== 0),
      },
      statesMax,
    );
}

export const transactionModel: Model = {
  subject: "transactions",
  faults: "crashes, takeovers, deposed primaries, lost locks, power cuts and timeouts",
  mutants: Object.fromEntries(
    Object.entries(brokenRules).map(([name, { fault }]) => [name, fault]),
  ),
  promiseOf: (name) => brokenRules[name]!.promise,
  prove: (name) => {
    const { programCount = 3, hasHomeKeys, hasLines, scenario, ...proof } = brokenRules[name]!;
    if (scenario !== undefined)
      return holds(proof, lockMachineOf(scenario, {}), lockMachineOf(scenario, { [name]: true }));
    const all = hasLines ? linePrograms : hasHomeKeys ? homePrograms : programs;
    return holds(
      proof,
      machineOf(all, programCount, {}),
      machineOf(all, programCount, { [name]: true }),
    );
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
    home: profileOf(
      { go: 48, write: 6, read: 8, search: 6, deliver: 8, forget: 4, ask: 8, hear: 8 },
      homePrograms,
    ),
    acks: profileOf(
      { go: 48, write: 4, read: 6, deliver: 8, forget: 4, ask: 4, hear: 4 },
      acksPrograms,
    ),
    lines: profileOf(
      { go: 48, write: 3, read: 8, search: 4, deliver: 8, forget: 4, ask: 8, hear: 8, drop: 2 },
      linePrograms,
    ),
    locks: lockProfile,
  },
  searches: {
    faults: searchOf(1, { go: 14, failover: 1, cut: 1 }),
    calls: searchOf(1, { go: 12, write: 1, read: 2, drop: 1 }),
    searches: searchOf(1, { go: 12, search: 2, failover: 1 }),
    rivals: searchOf(2, { go: 24 }),
    homeFaults: searchOf(1, { go: 14, failover: 1, cut: 1 }, homePrograms),
    homeCalls: searchOf(1, { go: 12, write: 1, read: 1, search: 1 }, homePrograms),
    acks: searchOf(1, { go: 10, write: 1, cut: 1 }, acksPrograms),
    followers: searchOf(2, { go: 18, drop: 1 }, linePrograms),
    deciders: searchOf(1, { go: 12, crash: 1, failover: 1, cut: 1 }, linePrograms),
    wounds: lockSearchOf(scenarios.wounds, 2),
    queues: lockSearchOf(scenarios.queues, 3),
    timeouts: lockSearchOf(scenarios.timeouts, 1),
    sleeps: lockSearchOf(scenarios.sleeps, 2, { go: 8, wake: 1 }),
    lines: lockSearchOf(scenarios.lines, 2, { go: 8, wake: 1 }),
    guards: lockSearchOf(scenarios.guards, 2),
  },
};
