/** Random walks: what may happen next, and how likely it is. */
import type { Chance } from "../exploration/chance.ts";
import { Draw } from "../exploration/draw.ts";
import type { Event } from "../exploration/machine.ts";
import { isOpen } from "./events.ts";
import { laggards, nextOwnerStep } from "./owner-changes.ts";
import { holds } from "./refounding.ts";
import { mayTakeOver } from "./takeover.ts";
import { nodeOf, type Node, type World } from "./world.ts";

const faults = [
  ...(["crash", "losePower", "loseDisk", "restart", "cut", "link", "setTable"] as const),
  ...(["takeOver", "sync", "lose"] as const),
];
type Fault = (typeof faults)[number];
/** Without these a walk comes to a standstill. */
const leastWeights: Partial<Record<Fault, number>> = {
  restart: 0.3,
  link: 0.25,
  takeOver: 0.1,
  sync: 0.05,
};

/** Stretches of a walk that end in a power loss. In each, nodes differ: by these chances. */
export interface Phases {
  readonly stepsMin: number;
  readonly stepsMax: number;
  /** It is up. */
  readonly up: number;
  /** Its disk is quick; others hardly ever sync. */
  readonly quick: number;
  /** It wants to lead although another does. */
  readonly eager: number;
}

export interface Mix {
  /** Weights that are not drawn. */
  readonly weights: Readonly<Partial<Record<Fault, number>>>;
  /** Of making the first attempt of a call. */
  readonly callWeight: number;
  readonly phases: Phases | null;
  /** A node crashes only when all is well. */
  readonly isGentle: boolean;
  /** How much likelier a restart on a full disk is than another. */
  readonly full: number;
}

type Weights = Readonly<Record<Fault | "rate" | "call", number>>;

interface Phase {
  readonly end: number;
  readonly isUp: readonly boolean[];
  readonly isQuick: readonly boolean[];
  readonly isEager: readonly boolean[];
}

/** Each walk has a mix of faults of its own (swarm testing: Groce et al., ISSTA 2012). */
function drawWeights(chance: Chance, { weights, callWeight, phases }: Mix): Weights {
  const drawn = faults.map((fault) => {
    const weight = chance() < 0.3 ? 0 : 2 ** (Math.floor(chance() * 6) - 4);
    return [fault, weights[fault] ?? Math.max(weight, leastWeights[fault] ?? 0)] as const;
  });
  const rate = 2 ** (-chance() * (phases === null ? 5 : 2));
  return { ...(Object.fromEntries(drawn) as Record<Fault, number>), rate, call: callWeight };
}

export function steer(mix: Mix, chance: Chance): (world: World) => Event | undefined {
  const weights = drawWeights(chance, mix);
  let phase: Phase | null = null;
  let step = 0;
  return (world) => {
    step += 1;
    if (mix.phases !== null && step > (phase?.end ?? 0)) {
      const isFirst = phase === null;
      phase = beginPhase(mix.phases, step, world.nodes.length, chance);
      if (!isFirst && chance() < 0.8) {
        return ["losePower", world.nodes.map(() => (chance() < 0.7 ? 0 : 9)).join()];
      }
    }
    const draw = new Draw(chance);
    offerCalls(world, weights, draw);
    for (const node of world.nodes) {
      if (node.isUp) offerProcess(world, node, { weights, phase, mix }, draw);
      else offerReturn(world, node, { weights, phase, mix }, draw);
    }
    offerPowerLoss(world, weights, draw);
    offerTable(world, weights, draw);
    if (world.bounds.mayLoseOwners) offerFounding(world, draw);
    return draw.drawn;
  };
}

function beginPhase(phases: Phases, step: number, count: number, chance: Chance): Phase {
  const { stepsMin, stepsMax, up, quick, eager } = phases;
  const some = (share: number) => Array.from({ length: count }, () => chance() < share);
  return {
    end: step + stepsMin + Math.floor(chance() * (stepsMax - stepsMin)),
    isUp: some(up),
    isQuick: some(quick),
    isEager: some(eager),
  };
}

interface Mood {
  readonly weights: Weights;
  readonly phase: Phase | null;
  readonly mix: Mix;
}

function offerCalls(world: World, { lose, call }: Weights, draw: Draw): void {
  for (const { key } of world.requests) draw.offer(0.7, "arrive", key);
  for (const { request } of world.answers) {
    draw.offer(0.5, "answer", request.key);
    draw.offer(lose * 0.3, "lose", request.key);
  }
  const primaries = world.nodes.filter(({ isUp, role }) => isUp && role === "primary");
  for (const [index, other] of world.calls.entries()) {
    const { status, attemptCount } = other;
    if (!isOpen(other) || attemptCount >= 4) continue;
    const isLucky = primaries.length > 0 && draw.pick(5) > 0;
    const to = isLucky
      ? nodeOf(primaries[draw.pick(primaries.length)]!.id)
      : draw.pick(world.nodes.length);
    draw.offer(status === "new" ? call : 0.1, "call", index, to);
  }
}

function offerReturn(world: World, node: Node, { weights, phase, mix }: Mood, draw: Draw): void {
  const self = nodeOf(node.id);
  const { restart, rate, loseDisk } = weights;
  const weight = phase === null ? restart * Math.max(rate, 0.1) : phase.isUp[self]! ? 2 : 0;
  if (weight > 0) draw.offer(weight, "restart", self);
  if (weight * mix.full > 0) draw.offer(weight * mix.full, "restartFull", self);
  if (world.mayLoseDisk && !node.isDiskLost) draw.offer(loseDisk * rate * 0.3, "loseDisk", self);
}

function offerProcess(world: World, node: Node, mood: Mood, draw: Draw): void {
  const self = nodeOf(node.id);
  const { weights, phase, mix } = mood;
  const { rate } = weights;
  for (const from of world.nodes.keys()) {
    if (world.queues[from]![self]!.length > 0) draw.offer(1, "receive", self, from);
  }
  const soon = mix.isGentle ? 0 : 0.1;
  draw.offer(weights.crash * rate * (world.isWell ? 0.3 : soon), "crash", self, draw.pick(6));
  if (node.isFull) draw.offer(0.01, "makeRoom", self);
  if (node.unsynced.length > 0) {
    const pace = phase?.isQuick[self] === true ? 1 : 0.01;
    draw.offer(phase === null ? weights.sync : pace, "sync", self);
  }
  if (mayTakeOver(world, node)) draw.offer(eagerness(world, node, mood), "takeOver", self);
  if (node.election !== null) draw.offer(0.05, "abandon", self);
  if (laggards(world, node).length > 0) draw.offer(0.3, "repair", self);
  if (nextOwnerStep(world, node) !== undefined) draw.offer(0.5, "changeOwners", self);
  if (node.table.join() !== world.table.join()) draw.offer(0.3, "learnTable", self);
  offerLinks(world, node, mood, draw);
}

function eagerness(world: World, node: Node, { weights, phase }: Mood): number {
  const { takeOver, rate } = weights;
  if (!hasPrimary(world, node)) return phase === null ? takeOver : 0.5;
  if (phase === null) return takeOver * rate * 0.1;
  return phase.isEager[nodeOf(node.id)]! ? 0.1 : 0;
}

/** Whether it follows somebody who leads and can be reached. */
function hasPrimary(world: World, node: Node): boolean {
  if (node.primary < 0) return false;
  const { id, role } = world.nodes[nodeOf(node.primary)]!;
  const isThere = world.links[nodeOf(node.id)]![nodeOf(node.primary)]!;
  return isThere && id === node.primary && role === "primary";
}

function offerLinks(world: World, node: Node, { weights, phase }: Mood, draw: Draw): void {
  const self = nodeOf(node.id);
  const { cut, link, rate } = weights;
  for (let other = self + 1; other < world.nodes.length; other++) {
    if (!world.nodes[other]!.isUp) continue;
    if (world.links[self]![other]!)
      draw.offer((cut * rate) / world.nodes.length, "cut", self, other);
    else draw.offer(phase === null ? link * Math.max(rate, 0.2) : 2, "link", self, other);
  }
}

function offerPowerLoss(world: World, { losePower, rate }: Weights, draw: Draw): void {
  if (losePower === 0 || !world.nodes.some(({ isUp }) => isUp)) return;
  const kept = world.nodes.map(() => draw.pick(6));
  draw.offer(losePower * rate * 0.15, "losePower", kept.join());
}

function offerFounding(world: World, draw: Draw): void {
  if (!world.isLost) draw.offer(0.1, "loseOwners");
  for (const [self, node] of world.nodes.entries()) {
    if (!node.isUp || holds(world, node)) continue;
    if (node.founding === null) {
      draw.offer(world.isLost ? 1 : 0.05, "beginFounding", self);
      continue;
    }
    draw.offer(4, "survey", self, draw.pick(world.nodes.length));
    draw.offer(1, "found", self);
    draw.offer(0.05, "abandonFounding", self);
  }
}

function offerTable(world: World, { setTable, rate }: Weights, draw: Draw): void {
  if (setTable === 0) return;
  const pool = [...world.nodes.keys()];
  const table = Array.from({ length: world.bounds.replicas }, () =>
    pool.splice(draw.pick(pool.length), 1),
  );
  draw.offer(setTable * rate * 0.2, "setTable", table.flat().join());
}
