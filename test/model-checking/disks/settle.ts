/** After the faults: everything is there and linked again, and goes on until nothing is left to do. */
import type { Chance } from "../exploration/chance.ts";
import type { Event } from "../exploration/machine.ts";
import { takeAny } from "../exploration/take-any.ts";
import { apply } from "./events.ts";
import { greet } from "./messages.ts";
import { isSettled } from "./owner-sets.ts";
import { holds } from "./refounding.ts";
import { mayTakeOver } from "./takeover.ts";
import { nodeOf, type Node, type World } from "./world.ts";

const stepsMax = 3_000;

/** Ends all faults. A node that is gone for good stays away, and the table does without it. */
export function heal(world: World): void {
  const { gone, endsInPowerLoss, replicas } = world.bounds;
  const there = [...world.nodes.keys()].filter((node) => node !== gone);
  if (endsInPowerLoss) apply(world, ["losePower", world.nodes.map(() => 2).join()]);
  if (gone >= 0) apply(world, ["crash", gone, 0]);
  if (world.table.includes(gone)) apply(world, ["setTable", there.slice(0, replicas).join()]);
  for (const node of there) apply(world, ["restart", node]);
  for (const node of there) apply(world, ["makeRoom", node]);
  for (const a of there) {
    for (const b of there.filter((node) => node > a)) {
      apply(world, ["cut", a, b]);
      apply(world, ["link", a, b]);
    }
  }
  for (const node of world.nodes) node.table = world.table;
}

/** Takes steps in random order until all is quiet. Returns whether that came to an end. */
export function settle(world: World, chance: Chance): boolean {
  for (let step = 0; step < stepsMax; step++) {
    const events = onTheWay(world);
    const isIdle = events.length === 0;
    if (isIdle || chance() < 0.1) {
      if (isQuiet(world)) return true;
      const leader = leaderOf(world);
      for (const node of world.nodes) {
        if (node.isUp) events.push(...duties(world, node, leader, isIdle));
      }
      if (isIdle) events.push(...repetitions(world));
      if (isIdle && world.bounds.mayLoseOwners) foundIfLost(world);
      // Now and then, for what is on its way keeps the primary from inviting anybody.
      if (isIdle && chance() < 0.5) greetLeaders(world);
    }
    takeAny(events, chance, (event) => apply(world, event));
  }
  return false;
}

/** Rule 34, as when an operator repeats `forget`. */
function foundIfLost(world: World): void {
  if (world.nodes.some((node) => holds(world, node))) return;
  const all = [...world.nodes.keys()];
  for (const node of all) apply(world, ["abandonFounding", node]);
  apply(world, ["beginFounding", 0]);
  for (const node of [...all, ...all]) apply(world, ["survey", 0, node]);
  apply(world, ["found", 0]);
}

function onTheWay(world: World): Event[] {
  const events: Event[] = [];
  for (const [from, row] of world.queues.entries()) {
    for (const [to, queue] of row.entries())
      if (queue.length > 0) events.push(["receive", to, from]);
  }
  for (const { key } of world.requests) events.push(["arrive", key]);
  for (const { request } of world.answers) events.push(["answer", request.key]);
  return events;
}

/** Who leads, by the newest term that anybody has promised. */
export function leaderOf(world: World): Node | undefined {
  const living = world.nodes.filter(({ isUp }) => isUp);
  const newest = Math.max(...living.map(({ promised }) => promised));
  return living.find(({ role, promised }) => role === "primary" && promised === newest);
}

/** What timers would do. */
function duties(world: World, node: Node, leader: Node | undefined, isIdle: boolean): Event[] {
  const self = nodeOf(node.id);
  const events: Event[] = [
    ["sync", self],
    ["repair", self],
    ["changeOwners", self],
  ];
  if (isIdle) events.push(["abandon", self]);
  const isServed = leader !== undefined && !isGivenRole(world, node, leader);
  if (!isServed && mayTakeOver(world, node)) events.push(["takeOver", self]);
  return events;
}

/** Rule 11, as a takeover: the primary has no place in the table, and this process does. */
function isGivenRole(world: World, { id, copy }: Node, leader: Node): boolean {
  const isNear = copy.stream === leader.copy.stream && copy.position === leader.copy.position;
  const { table } = world;
  const isWanted = table.includes(nodeOf(id)) && !table.includes(nodeOf(leader.id));
  return isWanted && isNear && leader.waiting.length === 0;
}

/** Everybody says hello to those who lead, and so do they learn of a newer term; without any, to all (rule 14). */
function greetLeaders(world: World): void {
  const isLed = world.nodes.some(({ isUp, role }) => isUp && role === "primary");
  for (const { isUp, role, id } of world.nodes) {
    if (!isUp || (isLed && role !== "primary")) continue;
    for (const other of world.nodes) if (other.isUp) greet(world, other, nodeOf(id));
  }
}

/** Calls without an answer are tried again where somebody leads. */
function repetitions(world: World): Event[] {
  const primary = world.nodes.find(({ isUp, role }) => isUp && role === "primary");
  if (primary === undefined) return [];
  const waiting = world.nodes.flatMap((node) => node.waiting);
  const underWay = [...world.requests, ...[...world.answers, ...waiting].map((one) => one.request)];
  return [...world.calls.entries()]
    .filter(
      ([index, { status }]) => status === "open" && !underWay.some(({ call }) => call === index),
    )
    .map(([index]) => ["call", index, nodeOf(primary.id)]);
}

function isQuiet(world: World): boolean {
  const [primary, ...others] = world.nodes.filter(({ isUp, role }) => isUp && role === "primary");
  if (primary === undefined || others.length > 0 || primary.waiting.length > 0) return false;
  if (onTheWay(world).length > 0 || world.calls.some(({ status }) => status === "open"))
    return false;
  const { owners, position } = primary.copy;
  const wanted = world.table.map((node) => world.nodes[node]!.id);
  const areIn = wanted.every((owner) => owners.processes.includes(owner));
  if (!areIn || owners.processes.length > wanted.length || !isSettled(owners)) return false;
  return wanted.every((owner) => {
    const { copy, unsynced } = world.nodes[nodeOf(owner)]!;
    const isEqual = copy.stream === primary.promised && copy.position === position;
    return isEqual && unsynced.length === 0;
  });
}
