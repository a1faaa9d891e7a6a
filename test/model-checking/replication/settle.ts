/** After the faults: everything is whole again, and goes on until nothing is left to do. */
import type { Chance } from "../exploration/chance.ts";
import type { Event } from "../exploration/machine.ts";
import { takeAny } from "../exploration/take-any.ts";
import { outboxOf, sendOf } from "./copies.ts";
import { apply, deliverable, greet, laggards, overAt } from "./events.ts";
import { hasFork } from "./forks.ts";
import type { Place } from "./messages.ts";
import { copyAt, ownersOf } from "./owner-sets.ts";
import { hasPrimary } from "./stream.ts";
import { goOn, mayTakeOver } from "./takeover.ts";
import { processOn, type World } from "./world.ts";

const stepsMax = 4_000;

/** Ends all faults but wrong clocks. */
export function heal(world: World): void {
  for (const [node, { isUp }] of world.nodes.entries()) {
    if (!isUp) apply(world, ["restart", node]);
    apply(world, ["resume", node]);
    for (const other of world.nodes.keys()) apply(world, ["trust", node, other]);
  }
  for (const client of world.clients.keys()) apply(world, ["wake", client]);
  for (const a of world.nodes.keys()) {
    for (let b = a + 1; b < world.nodes.length; b++) apply(world, ["link", a, b]);
  }
  for (const { copies, table } of world.partitions) for (const copy of copies) copy.table = table;
}

/** Takes steps in random order until all is quiet. Returns whether that came to an end. */
export function settle(world: World, chance: Chance): boolean {
  for (let step = 0; step < stepsMax; step++) {
    const events = onTheWay(world);
    const isIdle = events.length === 0;
    if (isIdle || chance() < 0.05) {
      if (isIdle && isQuiet(world)) return true;
      for (const place of places(world)) events.push(...duties(place, isIdle, chance));
      if (isIdle) events.push(...repetitions(world, chance));
    }
    takeAny(events, chance, (event) => apply(world, event));
  }
  return false;
}

export function places(world: World): Place[] {
  return world.partitions.flatMap((_, partition) =>
    world.nodes.map((_node, node) => ({ world, partition, node })),
  );
}

function onTheWay(world: World): Event[] {
  const events: Event[] = [];
  for (const [partition, { queues }] of world.partitions.entries()) {
    for (const [from, row] of queues.entries()) {
      for (const [to, queue] of row.entries()) {
        if (queue.length > 0) events.push(["receive", partition, to, from]);
      }
    }
  }
  for (const { key, partition, to } of world.requests) {
    if (world.partitions[partition]!.copies[to]!.turn === null) events.push(["arrive", key]);
  }
  for (const { request } of world.answers) events.push(["answer", request.key]);
  return events;
}

/** What timers of a replica would do. */
function duties(place: Place, isIdle: boolean, chance: Chance): Event[] {
  const { world, partition, node } = place;
  const copy = copyAt(place);
  const at = [partition, node] as const;
  const events: Event[] = [
    ["keepRole", ...at],
    ["release", ...at],
    ["repair", ...at],
    ["changeOwners", ...at],
    ["merge", ...at],
    ["moveTime", ...at],
  ];
  if (isIdle && copy.election !== null) {
    events.push(["abandon", ...at]);
    goOn(place);
  }
  if (mayTakeOver(place) && !hasPrimary(place)) events.push(["takeOver", ...at]);
  if (copy.isDegraded && copy.role !== "primary" && hasPrimary(place)) copy.isDegraded = false;
  if (copy.role === "primary" && !copy.table.includes(node)) {
    for (const other of copy.table) events.push(["handOver", ...at, other]);
  }
  if (partition === 0 && copy.role === "primary") events.push(...outgoing(place, isIdle, chance));
  if (isIdle) {
    for (const other of world.nodes.keys()) {
      // Whoever leads, or knows of a later term, says hello from time to time.
      const there = copyAt({ world, partition, node: other });
      const isNews = there.role === "primary" ? !hasPrimary(place) : there.promised > copy.promised;
      if (other !== node && isNews) greet({ world, partition, node: other }, node);
    }
  }
  return events;
}

/** Asks, deliveries, and what targets are told of them. */
function outgoing(place: Place, isIdle: boolean, chance: Chance): Event[] {
  const { world, node } = place;
  const to = Math.floor(chance() * world.nodes.length);
  const events: Event[] = [];
  const { turn } = copyAt(place);
  if (turn !== null && isIdle) events.push([turn.askCount < 3 ? "ask" : "cutOff", 0, node, to]);
  for (const entry of deliverable(place)) events.push(["deliver", 0, node, to, sendOf(entry)]);
  return [...events, ...unendedAt(world, place, to)];
}

function unendedAt(world: World, place: Place, to: number): Event[] {
  const records = world.partitions[1]?.copies[to]?.records ?? {};
  return overAt(place)
    .map(sendOf)
    .filter((name) => records[name]?.end === null)
    .map((name) => ["tellOver", 0, place.node, to, name]);
}

/** Clients whose calls have no answer try again, or give up where no attempt can be made. */
function repetitions(world: World, chance: Chance): Event[] {
  const turns = world.partitions[0]!.copies.flatMap(({ turn }) => (turn === null ? [] : [turn]));
  const underWay = [...world.requests, ...[...world.answers, ...turns].map((one) => one.request)];
  return [...world.calls.entries()]
    .filter(([, { status }]) => status === "open")
    .filter(([index]) => !underWay.some(({ call }) => call === index))
    .map(([index, { toldTime }]) =>
      toldTime < 0 ? ["call", index, Math.floor(chance() * world.nodes.length)] : ["giveUp", index],
    );
}

/** Which node leads a partition, by the newest term; -1 for none. */
export function leaderOf(world: World, partition: number): number {
  const { copies } = world.partitions[partition]!;
  let leader = -1;
  for (const [node, { role, promised }] of copies.entries()) {
    if (role === "primary" && promised > (copies[leader]?.promised ?? -1)) leader = node;
  }
  return leader;
}

function isQuiet(world: World): boolean {
  if (world.calls.some(({ status }) => status === "open")) return false;
  return world.partitions.every((_, partition) => isSettled(world, partition));
}

function isSettled(world: World, partition: number): boolean {
  const { copies, table } = world.partitions[partition]!;
  const node = leaderOf(world, partition);
  if (node < 0) return false;
  const place = { world, partition, node };
  const leader = copyAt(place);
  if (leader.waiting.length > 0 || leader.turn !== null || hasDuties(place)) return false;
  const isAstray = copies.some(
    (copy, other) =>
      hasFork(copy) || copy.isDegraded || (other !== node && copy.role === "primary"),
  );
  const owners = [...ownersOf(leader)].sort((one, other) => one - other);
  const wanted = table.map((other) => processOn(world, other)).sort((one, other) => one - other);
  const areEqual = table.every((other) => {
    const { synced, log } = copies[other]!;
    return synced === leader.promised && log.length === leader.log.length;
  });
  return !isAstray && areEqual && owners.join() === wanted.join();
}

function hasDuties(place: Place): boolean {
  const { world, partition } = place;
  if (laggards(place).length > 0) return true;
  if (partition === 0) {
    const targets = world.nodes.map((_, node) => node);
    if (outboxOf(copyAt(place)).length > 0) return true;
    return targets.some((to) => unendedAt(world, place, to).length > 0);
  }
  return false;
}
