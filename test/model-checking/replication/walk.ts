/** Random walks: what may happen next, and how likely it is. */
import type { Chance } from "../exploration/chance.ts";
import { Draw } from "../exploration/draw.ts";
import type { Event } from "../exploration/machine.ts";
import { isOpen, mayCall } from "./clients.ts";
import { watermarkOf, sendOf } from "./copies.ts";
import { deliverable, laggards, overAt } from "./events.ts";
import { hasFork } from "./forks.ts";
import type { Place } from "./messages.ts";
import { nextOwnerStep } from "./owner-changes.ts";
import { copyAt, ownersOf } from "./owner-sets.ts";
import { hasPrimary } from "./stream.ts";
import { mayHandOver, mayTakeOver } from "./takeover.ts";
import { nodeOf, type World } from "./world.ts";

const faults = [
  ...(["suspect", "trust", "cut", "cutOneWay", "link", "crash", "restart", "pause"] as const),
  ...(["resume", "setTable", "handOver", "degrade", "read", "takeOver", "abandon"] as const),
  ...(["copy", "giveUp", "cutOff", "pass", "setClock", "setClientClock", "sleep"] as const),
  ...(["wake", "forget", "moveTime", "hold"] as const),
];
type Fault = (typeof faults)[number];
/** Faults that do not happen, and weights that are not drawn. */
export type GivenWeights = Readonly<Partial<Record<Fault, number>>>;
/** Without these a walk comes to a standstill. */
const leastWeights: Partial<Record<Fault, number>> = {
  link: 0.25,
  resume: 0.1,
  restart: 0.06,
  takeOver: 0.1,
  wake: 0.1,
  moveTime: 0.1,
};
/** Wrong clocks are set to something below. */
const wrongTicks = 24;

/** `rate` is that of faults, against steps forward. */
type Weights = Readonly<Record<Fault | "rate", number>>;

/** Each walk has a mix of faults of its own (swarm testing: Groce et al., ISSTA 2012). */
function drawWeights(chance: Chance, given: GivenWeights): Weights {
  const rate = 2 ** (-chance() * 6);
  const weights = faults.map((fault) => {
    const weight = chance() < 0.4 ? 0 : 2 ** (Math.floor(chance() * 6) - 4);
    return [fault, given[fault] ?? Math.max(weight, leastWeights[fault] ?? 0)] as const;
  });
  return { ...(Object.fromEntries(weights) as Record<Fault, number>), rate };
}

/** Begins a walk: what it returns draws one event after the other. */
export function steer(given: GivenWeights, chance: Chance): (world: World) => Event | undefined {
  const weights = drawWeights(chance, given);
  return (world) => next(world, weights, chance);
}

function next(world: World, weights: Weights, chance: Chance): Event | undefined {
  const draw = new Draw(chance);
  offerCalls(world, weights, draw);
  offerFaults(world, weights, draw);
  offerClocks(world, weights, draw);
  for (const partition of world.partitions.keys()) {
    for (const [node, { isUp, isPaused }] of world.nodes.entries()) {
      if (isUp && !isPaused) offerReplica({ world, partition, node }, weights, draw);
    }
  }
  return draw.drawn;
}

function offerCalls(world: World, { copy, giveUp, rate }: Weights, draw: Draw): void {
  const count = world.nodes.length;
  for (const { key, by } of world.requests) {
    draw.offer(0.7, "arrive", key);
    if (by === null && key.length < 8) draw.offer(copy * rate * 0.3, "copy", key, draw.pick(count));
  }
  for (const { request } of world.answers) {
    draw.offer(0.5, "answer", request.key);
    draw.offer(0.1, "lose", request.key);
  }
  for (const [index, call] of world.calls.entries()) {
    if (!isOpen(call) || call.attempts.length >= 4 || !mayCall(world, index)) continue;
    draw.offer(call.status === "new" ? 0.15 : 0.1, "call", index, draw.pick(count));
    if (call.status === "open") draw.offer(giveUp * rate * 0.1, "giveUp", index);
  }
}

function offerClocks(world: World, weights: Weights, draw: Draw): void {
  const { rate, pass, setClock, setClientClock, sleep, wake } = weights;
  draw.offer(pass * 0.3, "pass");
  for (const node of world.nodes.keys()) {
    draw.offer((setClock * rate) / 2, "setClock", node, draw.pick(wrongTicks));
  }
  for (const [client, { isAsleep }] of world.clients.entries()) {
    draw.offer((setClientClock * rate) / 2, "setClientClock", client, draw.pick(wrongTicks));
    if (isAsleep) draw.offer(wake * 0.3, "wake", client);
    else draw.offer((sleep * rate) / 2, "sleep", client);
  }
}

function offerFaults(world: World, weights: Weights, draw: Draw): void {
  const { rate } = weights;
  for (const [node, { isUp, isPaused }] of world.nodes.entries()) {
    if (!isUp) {
      draw.offer(weights.restart * rate * 2, "restart", node);
      continue;
    }
    if (world.mayCrash) draw.offer(weights.crash * rate, "crash", node);
    if (isPaused) draw.offer(weights.resume * rate * 2, "resume", node);
    else draw.offer(weights.pause * rate, "pause", node);
    offerLinks(world, node, weights, draw);
  }
  for (const [partition, { table }] of world.partitions.entries()) {
    if (weights.setTable === 0) continue;
    const pool = [...world.nodes.keys()];
    const owners = table.map(() => pool.splice(draw.pick(pool.length), 1)[0]!);
    draw.offer(weights.setTable * rate * 0.2, "setTable", partition, owners.join());
  }
}

function offerLinks(world: World, node: number, weights: Weights, draw: Draw): void {
  const rate = weights.rate / world.nodes.length;
  for (const other of world.nodes.keys()) {
    if (other === node) continue;
    if (world.suspects[node]![other]!)
      draw.offer((weights.trust * weights.rate) / 2, "trust", node, other);
    else draw.offer(weights.suspect * rate, "suspect", node, other);
    const isWhole = world.links[node]![other]! && world.links[other]![node]!;
    if (isWhole) draw.offer((weights.cutOneWay * rate) / 2, "cutOneWay", node, other);
    if (node > other) continue;
    if (isWhole) draw.offer(weights.cut * rate, "cut", node, other);
    else draw.offer(weights.link * Math.max(weights.rate, 0.1), "link", node, other);
  }
}

function offerReplica(place: Place, weights: Weights, draw: Draw): void {
  const { world, partition, node } = place;
  const { rate } = weights;
  const copy = copyAt(place);
  const { queues, table } = world.partitions[partition]!;
  for (const from of world.nodes.keys()) {
    if (queues[from]![node]!.length > 0) draw.offer(1, "receive", partition, node, from);
  }
  if (mayTakeOver(place)) {
    const weight = weights.takeOver * (hasPrimary(place) ? rate * 0.3 : 1);
    draw.offer(weight, "takeOver", partition, node);
  }
  if (copy.election !== null) {
    draw.offer(weights.abandon * rate, "abandon", partition, node);
    draw.offer(weights.degrade * rate, "degrade", partition, node);
  }
  if (hasFork(copy)) draw.offer(0.3, "merge", partition, node);
  if (copy.table !== table) draw.offer(0.3, "learnTable", partition, node);
  if (watermarkOf(copy) >= 0) draw.offer(weights.forget * 0.5, "forget", partition, node);
  if (copy.role === "primary") offerLeader(place, weights, draw);
}

function offerLeader(place: Place, weights: Weights, draw: Draw): void {
  const { partition, node } = place;
  const { rate } = weights;
  const copy = copyAt(place);
  draw.offer(weights.degrade * rate * 0.3, "degrade", partition, node);
  draw.offer(weights.read * 0.2, "read", partition, node);
  draw.offer(weights.moveTime * 0.5, "moveTime", partition, node);
  if (laggards(place).length > 0) draw.offer(0.3, "repair", partition, node);
  if (nextOwnerStep(place) !== undefined) draw.offer(0.6, "changeOwners", partition, node);
  if (copy.heldFor >= 0) draw.offer(0.05, "release", partition, node);
  else draw.offer(weights.hold * 0.2, "hold", partition, node, draw.pick(place.world.nodes.length));
  if (copy.handingTo >= 0) draw.offer(0.1, "keepRole", partition, node);
  for (const owner of weights.handOver > 0 ? ownersOf(copy) : []) {
    if (!mayHandOver(place, owner)) continue;
    draw.offer(weights.handOver * rate * 0.5, "handOver", partition, node, nodeOf(owner));
  }
  if (partition === 0) offerOutgoing(place, weights, draw);
}

/** Asks, deliveries, and the word that these are over. */
function offerOutgoing(place: Place, { cutOff, rate }: Weights, draw: Draw): void {
  const { world, node } = place;
  const { turn, deliveries } = copyAt(place);
  const to = draw.pick(world.nodes.length);
  if (turn !== null) {
    if (turn.askCount < 3) draw.offer(0.5, "ask", 0, node, to);
    draw.offer(cutOff * rate, "cutOff", 0, node);
  }
  if (world.partitions.length === 1) return;
  for (const name of deliverable(place).map(sendOf)) {
    if ((deliveries[name]?.count ?? 0) < 3) draw.offer(0.3, "deliver", 0, node, to, name);
  }
  const { copies } = world.partitions[1]!;
  for (const name of overAt(place).map(sendOf)) {
    const isUnended = copies.some(({ records }) => records[name]?.end === null);
    if (isUnended) draw.offer(0.1, "tellOver", 0, node, to, name);
  }
}
