/** Sizes and mixes of faults for walks, and bounds for searches, by name. */
import type { Event } from "../exploration/machine.ts";
import type { Search } from "../exploration/search.ts";
import type { Walk } from "../exploration/walk.ts";
import { judge } from "./check.ts";
import { apply } from "./events.ts";
import type { Rules } from "./rules.ts";
import { tell } from "./story.ts";
import { steer, type Mix, type Phases } from "./walk.ts";
import { newWorld, nodeOf, type Bounds, type World } from "./world.ts";

interface Plan {
  readonly bounds?: Partial<Bounds>;
  readonly length: number;
  readonly mix?: Partial<Mix>;
}

const usual: Bounds = {
  nodes: 3,
  replicas: 3,
  beginsAlone: false,
  calls: [true, false, true],
  gone: -1,
  endsInPowerLoss: false,
  withoutLog: [],
  mayLoseOwners: false,
  rules: {},
};

const hardPhases: Phases = { stepsMin: 15, stepsMax: 60, up: 0.7, quick: 0.5, eager: 0.3 };

/** One node never comes back. */
const withoutOne = (seed: number, endsInPowerLoss: boolean): Plan => ({
  bounds: { nodes: 3 + (seed % 3), gone: seed % 3, endsInPowerLoss },
  length: 100 + (seed % 3) * 50,
  mix: { weights: { loseDisk: 0 } },
});

const profiles = {
  /** Power losses, one after the other; in between some nodes are up, and some disks are quick. */
  hard: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 2),
      calls: [true, true, false, true, true, true, false, true],
    },
    length: 240,
    mix: {
      weights: {
        losePower: 0,
        crash: seed % 3 > 0 ? 0 : 0.5,
        cut: seed % 5 > 0 ? 0 : 0.5,
        loseDisk: seed % 7 > 0 ? 0 : 0.5,
        setTable: seed % 2,
      },
      callWeight: 0.04,
      phases: hardPhases,
    },
  }),
  /** Many owner changes and slow disks, then one power loss. */
  drift: (seed) => {
    const length = 120 + (seed % 5) * 30;
    const weights = { losePower: 0, crash: 0, cut: 0, loseDisk: 0, takeOver: 0 };
    return {
      bounds: { nodes: 4 + (seed % 3), replicas: seed % 4 > 0 ? 3 : 2, calls: Array(6).fill(true) },
      length,
      mix: {
        weights: { ...weights, setTable: 5 + (seed % 4) * 5 },
        phases: { stepsMin: length - 2, stepsMax: length - 2, up: 1, quick: 0.4, eager: 0 },
      },
    };
  },
  /** Anything, on three to five nodes. */
  mix: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 3),
      replicas: seed % 7 === 0 ? 2 : 3,
      calls: [true, false, true, true, false].slice(0, 2 + (seed % 4)),
    },
    length: 100 + (seed % 5) * 50,
  }),
  /** One crash at a time, and no power loss: memory has to keep its promise. */
  single: (seed) => ({
    bounds: { nodes: 3 + (seed % 2), calls: [false, false, true, false] },
    length: 150,
    mix: {
      weights: {
        losePower: 0,
        loseDisk: 0,
        crash: 2,
        cut: 2,
        link: 0.15,
        restart: 2,
        takeOver: 1,
        sync: 0.1,
        setTable: seed % 2 > 0 ? 0.5 : 0,
      },
      isGentle: true,
    },
  }),
  /** Three nodes that stay the owners. */
  power: () => ({ length: 150, mix: { weights: { setTable: 0, losePower: 2, crash: 0.5 } } }),
  move: (seed) => ({
    bounds: { nodes: 4 + (seed % 2), calls: [true, false, true, true] },
    length: 220,
  }),
  /** Some nodes keep no log, or all of them; every other run has one crash at a time. */
  fewLogs: (seed) => {
    const nodes = 3 + (seed % 2);
    const all = [...Array(nodes).keys()];
    const isGentle = seed % 4 > 1;
    return {
      bounds: {
        nodes,
        calls: [true, false, true, false],
        withoutLog: seed % 3 > 0 ? all.filter((node) => ((seed >> (node + 2)) & 1) > 0) : all,
      },
      length: 200,
      mix: { weights: isGentle ? { losePower: 0, loseDisk: 0, crash: 2 } : {}, isGentle },
    };
  },
  /** Nodes come back on full disks; some clusters begin as one node, and some nodes keep no log. */
  full: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 2),
      replicas: seed % 5 === 0 ? 2 : 3,
      beginsAlone: seed % 3 === 0,
      calls: [true, false, true, true, false],
      withoutLog: seed % 7 === 0 ? [1, 2].slice(seed % 2) : [],
    },
    length: 300,
    mix: { weights: { crash: 2, restart: 2, link: 2, takeOver: 1 }, full: 1 },
  }),
  /** One owner, which moves between two nodes. */
  alone: (seed) => ({
    bounds: { nodes: 2, replicas: 1 },
    length: 200,
    mix: { weights: { setTable: 3, takeOver: 2 }, full: seed % 3 === 0 ? 1 : 0 },
  }),
  /** All owners are lost and forgotten, again and again, and return at any time. */
  lost: (seed) => ({
    bounds: {
      nodes: 4 + (seed % 2),
      replicas: 2,
      calls: Array(6).fill(true),
      mayLoseOwners: true,
    },
    length: 300,
    mix: { weights: { loseDisk: 0, losePower: 0, restart: 1, link: 1, sync: 1, takeOver: 1 } },
  }),
  gone: (seed) => withoutOne(seed, false),
  /** After a power loss no operator must be needed. */
  goneOut: (seed) => withoutOne(seed, true),
} satisfies Record<string, (seed: number) => Plan>;

export type Profile = keyof typeof profiles;
export const profileNames = Object.keys(profiles) as Profile[];

export function walkOf(profile: Profile, seed: number, rules: Rules): Walk<World> {
  const { bounds, length, mix }: Plan = profiles[profile](seed);
  const whole: Mix = {
    weights: {},
    callWeight: 0.15,
    phases: null,
    isGentle: false,
    full: 0,
    ...mix,
  };
  return {
    ...machineOf({ ...usual, ...bounds, rules }),
    length,
    steer: (chance) => steer(whole, chance),
  };
}

export function machineOf(bounds: Partial<Bounds>) {
  const whole = { ...usual, ...bounds };
  return { bounds: whole, begin: () => newWorld(whole), apply, judge, tell };
}

const call = { calls: [true] };
const onePowerLoss = { losePower: 1, restart: 2, link: 1, takeOver: 1, sync: 2, call: 1 };

/** Bounds that can be searched to the end. */
const searches = {
  /** Two nodes, one power loss. */
  tiny: { bounds: { ...call, nodes: 2, replicas: 2 }, budget: onePowerLoss },
  /** Three nodes. */
  power: { bounds: call, budget: onePowerLoss },
  /** Two nodes, two power losses. */
  two: {
    bounds: { ...call, nodes: 2, replicas: 2 },
    budget: { losePower: 2, restart: 4, link: 2, takeOver: 2, sync: 3, call: 1 },
  },
  /** Too many states for a search to the end. */
  crash: {
    bounds: call,
    budget: { crash: 2, restart: 2, link: 2, takeOver: 1, sync: 2, call: 1 },
  },
};

export type SearchName = keyof typeof searches;
export const searchNames = Object.keys(searches) as SearchName[];

export function searchOf(name: SearchName, rules: Rules): Search<World> {
  const { bounds, budget } = searches[name];
  return { ...machineOf({ ...bounds, rules }), apply: applyAtOnce, budget, possible };
}

/** Calls arrive as they are made: that is one order less to search. */
function applyAtOnce(world: World, event: Event): boolean {
  const isDone = apply(world, event);
  const [request] = world.requests;
  if (request !== undefined) apply(world, ["arrive", request.key]);
  return isDone;
}

/** Everything but new owners: messages are free, faults and first steps need a budget. */
function possible(world: World, budget: Readonly<Record<string, number>>): Event[] {
  const events: Event[] = [];
  const nodes = [...world.nodes.keys()];
  for (const { isUp, id, role, unsynced, election } of world.nodes) {
    const self = nodeOf(id);
    events.push(...nodes.map((from): Event => ["receive", self, from]));
    events.push(...nodes.filter((other) => other > self).map((b): Event => ["link", self, b]));
    events.push(["restart", self], ["sync", self], ["crash", self, 0]);
    if (unsynced.length > 0) events.push(["crash", self, 9]);
    if (role === "primary") events.push(["call", 0, self]);
    if (isUp && election === null) events.push(["takeOver", self]);
  }
  for (let mask = 0; mask < 2 ** nodes.length; mask++) {
    const isKept = (node: number) => ((mask >> node) & 1) > 0;
    if (nodes.some((node) => isKept(node) && world.nodes[node]!.unsynced.length === 0)) continue;
    events.push(["losePower", nodes.map((node) => (isKept(node) ? 9 : 0)).join()]);
  }
  return events.filter(([type]) => type === "receive" || (budget[type] ?? 0) > 0);
}
