/** Everything that can happen, one step at a time. */
import type { Event } from "../exploration/machine.ts";
import {
  crash,
  forget,
  lookAround,
  loseDisk,
  losePower,
  makeRoom,
  mayLoseDisk,
  restart,
} from "./faults.ts";
import { greet } from "./messages.ts";
import { changeOwners, laggards, nextOwnerStep } from "./owner-changes.ts";
import { receive } from "./receive.ts";
import { beginFounding, found, loseOwners, survey } from "./refounding.ts";
import { advance, run, sendSnapshot, sync } from "./stream.ts";
import { beginTakeover, mayTakeOver } from "./takeover.ts";
import { nodeOf, type Call, type Node, type World } from "./world.ts";

export function isOpen({ status }: Call): boolean {
  return status === "new" || status === "open";
}

/** Of the network, the callers and nodes that are down. Arguments are nodes, unless it says otherwise. */
const worldEvents: Record<string, (world: World, a: number, b: number) => boolean> = {
  restart(world, node) {
    if (world.nodes[node]!.isUp) return false;
    restart(world, world.nodes[node]!, false);
    return true;
  },
  restartFull(world, node) {
    if (world.nodes[node]!.isUp) return false;
    restart(world, world.nodes[node]!, true);
    return true;
  },
  loseDisk(world, node) {
    if (!mayLoseDisk(world, world.nodes[node]!)) return false;
    loseDisk(world, world.nodes[node]!);
    return true;
  },
  loseOwners,
  cut(world, a, b) {
    if (!world.links[a]![b]!) return false;
    world.links[a]![b] = world.links[b]![a] = false;
    world.queues[a]![b] = [];
    world.queues[b]![a] = [];
    return true;
  },
  link(world, a, b) {
    const [one, other] = [world.nodes[a]!, world.nodes[b]!];
    if (world.links[a]![b]! || !one.isUp || !other.isUp) return false;
    world.links[a]![b] = world.links[b]![a] = true;
    greet(world, one, b);
    greet(world, other, a);
    return true;
  },
  /** Makes an attempt of a call. */
  call(world, index, to) {
    const call = world.calls[index]!;
    if (!isOpen(call) || !world.nodes[to]!.isUp) return false;
    call.status = "open";
    call.attemptCount += 1;
    world.requests.push({ key: `${index}#${call.attemptCount}`, call: index, to });
    return true;
  },
};

/** Of a process that runs. */
const nodeEvents: Record<string, (world: World, node: Node, other: number) => boolean> = {
  receive(world, node, from) {
    const message = world.queues[from]![nodeOf(node.id)]!.shift();
    if (message !== undefined) receive(world, node, message);
    return message !== undefined;
  },
  crash(world, node, kept) {
    crash(world, node, kept);
    return true;
  },
  makeRoom(world, node) {
    if (!node.isFull) return false;
    makeRoom(world, node);
    return true;
  },
  sync(world, node) {
    if (node.unsynced.length === 0) return false;
    sync(world, node);
    return true;
  },
  takeOver(world, node) {
    if (!mayTakeOver(world, node)) return false;
    beginTakeover(world, node);
    return true;
  },
  abandon(_world, node) {
    const isStanding = node.election !== null;
    node.election = null;
    return isStanding;
  },
  repair(world, node) {
    const behind = laggards(world, node);
    for (const process of behind) sendSnapshot(world, node, process);
    return behind.length > 0;
  },
  changeOwners(world, node) {
    const step = nextOwnerStep(world, node);
    if (step !== undefined) changeOwners(world, node, step);
    return step !== undefined;
  },
  learnTable(world, node) {
    const isNews = node.table.join() !== world.table.join();
    node.table = world.table;
    return isNews;
  },
  beginFounding,
  survey,
  found,
  abandonFounding(_world, node) {
    const wasFounding = node.founding !== null;
    node.founding = null;
    return wasFounding;
  },
  forget(world, node, gone) {
    forget(world, node, gone);
    advance(world, node);
    return true;
  },
};

/** Of an attempt or an answer on its way, by its key. */
const callEvents: Record<string, (world: World, key: string) => boolean> = {
  arrive(world, key) {
    const request = world.requests.find((other) => other.key === key);
    if (request === undefined) return false;
    world.requests = world.requests.filter((other) => other !== request);
    run(world, world.nodes[request.to]!, request);
    return true;
  },
  answer(world, key) {
    const answer = world.answers.find(({ request }) => request.key === key);
    if (answer === undefined) return false;
    world.answers = world.answers.filter((other) => other !== answer);
    const { outcome, request } = answer;
    if (outcome === "ok") world.calls[request.call]!.status = outcome;
    return true;
  },
  lose(world, key) {
    const { length } = world.answers;
    world.answers = world.answers.filter(({ request }) => request.key !== key);
    return world.answers.length < length;
  },
};

/** Returns whether the event was possible. */
export function apply(world: World, event: Event): boolean {
  const isDone = perform(world, event);
  if (isDone) lookAround(world);
  return isDone;
}

function perform(world: World, [type, a, b]: Event): boolean {
  const ofCall = callEvents[type];
  if (ofCall !== undefined) return ofCall(world, String(a));
  const ofWorld = worldEvents[type];
  if (ofWorld !== undefined) return ofWorld(world, Number(a), Number(b));
  if (type === "setTable") {
    world.table = listOf(a);
    return true;
  }
  if (type === "losePower") {
    const isAnyUp = world.nodes.some(({ isUp }) => isUp);
    if (isAnyUp) losePower(world, listOf(a));
    return isAnyUp;
  }
  const node = world.nodes[Number(a)]!;
  return node.isUp && nodeEvents[type]!(world, node, Number(b));
}

/** Numbers between commas. */
function listOf(text: string | number | undefined): number[] {
  return String(text).split(",").map(Number);
}
