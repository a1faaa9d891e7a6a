/** Sizes and mixes of faults for walks, and bounds for searches, by name. */
import type { Machine } from "../exploration/machine.ts";
import type { Budget, Search } from "../exploration/search.ts";
import type { Walk } from "../exploration/walk.ts";
import { judge } from "./check.ts";
import { apply } from "./events.ts";
import type { Rules } from "./rules.ts";
import { possible } from "./search.ts";
import { tell } from "./story.ts";
import { steer, type GivenWeights } from "./walk.ts";
import { newWorld, type Bounds, type CallKind, type World } from "./world.ts";

type Size = Omit<Bounds, "rules">;

interface Plan {
  readonly bounds: Size;
  readonly length: number;
  readonly weights: GivenWeights;
}

/** Half of the walks of `watermark`: no moves, no degraded service, few nodes. */
const calm = { setTable: 0, degrade: 0, read: 0 };
const kinds: readonly CallKind[] = ["plain", "ask", "send"];

const profiles = {
  /** Copies only: moves, forks and crashes on three to six nodes. */
  copies: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 4),
      replicas: 3,
      clients: 1 + (seed % 2),
      calls: kindsOf(2 + (seed % 4), (at) => (at === seed % 7 ? "transact" : "plain")),
      isWilling: seed % 3 > 0,
    },
    length: 100 + (seed % 5) * 60,
    weights: { setClock: 0, setClientClock: 0 },
  }),
  /** Much degraded service, for clients that agree to it. */
  forks: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 3),
      replicas: 3,
      clients: 2,
      calls: kindsOf(3 + (seed % 3), (at) => (at === seed % 11 ? "transact" : "plain")),
      isWilling: true,
    },
    length: 100 + (seed % 5) * 40,
    weights: { setClock: 0, setClientClock: 0, degrade: 40, cut: 4 },
  }),
  /** One partition with time. */
  watermark: (seed) => ({
    bounds: {
      nodes: 3 + (seed % 2),
      replicas: 3,
      clients: 1 + (seed % 2),
      calls: kindsOf(1 + (seed % 4), () => "plain"),
      isWilling: seed % 5 === 0,
    },
    length: 80 + (seed % 3) * 60,
    weights: { ...(seed % 2 === 0 ? calm : {}), pass: 1, forget: 1, moveTime: 1 },
  }),
  /** Two partitions: calls, asks and sends between them. */
  calls: (seed) => ({
    bounds: {
      nodes: 3,
      replicas: 3,
      clients: 1 + (seed % 2),
      calls: kindsOf(1 + (seed % 3), (at) => kinds[(at + seed) % 3]!),
      isWilling: seed % 7 === 0,
    },
    length: 120 + (seed % 3) * 80,
    weights: { ...(seed % 2 === 0 ? calm : {}), pass: 1, forget: 1, moveTime: 1 },
  }),
} satisfies Record<string, (seed: number) => Plan>;

export type Profile = keyof typeof profiles;
export const profileNames = Object.keys(profiles) as Profile[];

function kindsOf(count: number, kind: (at: number) => CallKind): readonly CallKind[] {
  return Array.from({ length: count }, (_, at) => kind(at));
}

export function machineOf(bounds: Bounds): Machine<World> {
  return { bounds, begin: () => newWorld(bounds), apply, judge, tell };
}

export function walkOf(profile: Profile, seed: number, rules: Rules): Walk<World> {
  const { bounds, length, weights }: Plan = profiles[profile](seed);
  const machine = machineOf({ ...bounds, rules });
  return { ...machine, length, steer: (chance) => steer(weights, chance) };
}

const tiny = { nodes: 3, replicas: 3, clients: 1, isWilling: false } as const;
const oneOfEach = { call: 2, takeOver: 1, setClock: 1, moveTime: 1, forget: 1 };

/** Bounds that can be searched to the end. */
const searches = {
  expiry: { bounds: { ...tiny, calls: ["plain"] }, budget: oneOfEach },
  cutOff: {
    bounds: { ...tiny, calls: ["plain"] },
    budget: { ...oneOfEach, call: 1, cut: 1, link: 1 },
  },
  settled: {
    bounds: { ...tiny, calls: ["plain", "plain"] },
    budget: { ...oneOfEach, takeOver: 0, forget: 2 },
  },
  ask: { bounds: { ...tiny, calls: ["ask"] }, budget: { call: 2, ask: 2, takeOver: 1 } },
  send: {
    bounds: { ...tiny, calls: ["send"] },
    budget: { call: 1, deliver: 2, tellOver: 1, moveTime: 1, setClock: 1, takeOver: 1, forget: 1 },
  },
} satisfies Record<string, { bounds: Size; budget: Budget }>;

export type SearchName = keyof typeof searches;
export const searchNames = Object.keys(searches) as SearchName[];

export function searchOf(name: SearchName, rules: Rules): Search<World> {
  const { bounds, budget } = searches[name];
  return { ...machineOf({ ...bounds, rules }), budget, possible };
}
