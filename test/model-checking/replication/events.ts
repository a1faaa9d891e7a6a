/** Everything that can happen, one step at a time. */
import type { Event } from "../exploration/machine.ts";
import { arrive, ask, deliver, isOver, moveTime, nextTime, onAnswer, tellOver } from "./calls.ts";
import { makeAttempt, makeCopy, mayCall, receiveAnswer } from "./clients.ts";
import { committedDeliveryDeadline, forget, outboxOf, sendOf, type RunEntry } from "./copies.ts";
import { flush } from "./forks.ts";
import { tell, type Place } from "./messages.ts";
import { changeOwners, isUpToDate, nextOwnerStep } from "./owner-changes.ts";
import { committedLength, copyAt, ownersOf, peersOf } from "./owner-sets.ts";
import { receive } from "./receive.ts";
import { advance, cutOff, hasPrimary, sendSnapshot, standingOf } from "./stream.ts";
import { beginTakeover, mayHandOver, mayTakeOver } from "./takeover.ts";
import { newCopy, nodeOf, processOn, type World } from "./world.ts";

/** Of the network and the clocks: arguments are nodes. */
const worldEvents: Record<string, (world: World, a: number, b: number) => boolean> = {
  crash(world, node) {
    if (!world.nodes[node]!.isUp || !world.mayCrash) return false;
    crash(world, node);
    return true;
  },
  restart(world, node) {
    const process = world.nodes[node]!;
    if (process.isUp) return false;
    process.isUp = true;
    process.boot += 1;
    for (const { copies, table } of world.partitions) copies[node] = newCopy(table);
    return true;
  },
  pause: (world, node) => change(world.nodes[node]!, "isPaused", true),
  resume: (world, node) => change(world.nodes[node]!, "isPaused", false),
  sleep: (world, client) => change(world.clients[client]!, "isAsleep", true),
  wake: (world, client) => change(world.clients[client]!, "isAsleep", false),
  suspect: (world, a, b) => change(world.suspects[a]!, b, true),
  trust: (world, a, b) => change(world.suspects[a]!, b, false),
  cut(world, a, b) {
    if (!world.links[a]![b]! && !world.links[b]![a]!) return false;
    cutOneWay(world, a, b);
    cutOneWay(world, b, a);
    return true;
  },
  cutOneWay(world, a, b) {
    if (!world.links[a]![b]!) return false;
    cutOneWay(world, a, b);
    return true;
  },
  link(world, a, b) {
    const isWhole = world.links[a]![b]! && world.links[b]![a]!;
    if (isWhole || !world.nodes[a]!.isUp || !world.nodes[b]!.isUp) return false;
    world.links[a]![b] = world.links[b]![a] = true;
    for (const partition of world.partitions.keys()) {
      greet({ world, partition, node: a }, b);
      greet({ world, partition, node: b }, a);
    }
    return true;
  },
  /** Time passes for everybody but those whose clock stands still. */
  pass(world) {
    for (const node of world.nodes) node.clock += 1;
    for (const client of world.clients) if (!client.isAsleep) client.clock += 1;
    return true;
  },
  setClock: (world, node, time) => change(world.nodes[node]!, "clock", time),
  setClientClock: (world, client, time) => change(world.clients[client]!, "clock", time),
  call(world, index, to) {
    if (!mayCall(world, index) || !world.nodes[to]!.isUp) return false;
    makeAttempt(world, index, to);
    return true;
  },
  giveUp: (world, index) =>
    world.calls[index]!.status === "open" && change(world.calls[index]!, "status", "failed"),
};

function change<T, K extends keyof T>(holder: T, key: K, value: T[K]): boolean {
  if (holder[key] === value) return false;
  holder[key] = value;
  return true;
}

function crash(world: World, node: number): void {
  const process = world.nodes[node]!;
  process.isUp = false;
  process.isPaused = false;
  for (const other of world.nodes.keys()) {
    if (other === node) continue;
    // What it had sent may still arrive.
    for (const { queues } of world.partitions) queues[other]![node] = [];
    world.links[node]![other] = world.links[other]![node] = false;
    world.suspects[node]![other] = false;
  }
  world.requests = world.requests.filter(({ to }) => to !== node);
  for (const { copies } of world.partitions) copies[node] = newCopy([]);
  world.mayCrash = false;
}

function cutOneWay(world: World, a: number, b: number): void {
  world.links[a]![b] = false;
  for (const { queues } of world.partitions) queues[a]![b] = [];
}

export function greet(place: Place, to: number): void {
  const { promised } = copyAt(place);
  const process = processOn(place.world, to);
  tell(place, process, { type: "hello", promised, standing: standingOf(place) });
}

/** Of one replica, whose process runs. */
const replicaEvents: Record<string, (place: Place, other: number, name: string) => boolean> = {
  receive(place, from) {
    const { world, partition, node } = place;
    const message = world.partitions[partition]!.queues[from]![node]!.shift();
    if (message === undefined) return false;
    receive(place, message);
    return true;
  },
  takeOver(place) {
    if (!mayTakeOver(place)) return false;
    beginTakeover(place, false);
    return true;
  },
  abandon: (place) => change(copyAt(place), "election", null),
  /** Rule 15. A process may judge the others lost at any moment, so nothing more is asked. */
  degrade(place) {
    const copy = copyAt(place);
    const isStuck =
      copy.role === "primary"
        ? committedLength(place) < copy.log.length
        : copy.election?.wasRefused === false;
    return isStuck && change(copy, "isDegraded", true);
  },
  repair(place) {
    const behind = laggards(place);
    for (const peer of behind) sendSnapshot(place, peer);
    return behind.length > 0;
  },
  changeOwners(place) {
    const step = nextOwnerStep(place);
    if (step !== undefined) changeOwners(place, step);
    return step !== undefined;
  },
  handOver(place, other) {
    const target = processOn(place.world, other);
    if (!mayHandOver(place, target)) return false;
    const copy = copyAt(place);
    copy.handingTo = target;
    tell(place, target, { type: "handover", term: copy.promised });
    return true;
  },
  keepRole: (place) => change(copyAt(place), "handingTo", -1),
  /** Commits wait for a follower that keeps pace. Here that may be any follower, at any moment. */
  hold(place, other) {
    const copy = copyAt(place);
    const follower = processOn(place.world, other);
    const mayHold = copy.role === "primary" && copy.heldFor < 0 && follower in copy.acked;
    return mayHold && change(copy, "heldFor", follower);
  },
  release(place) {
    if (!change(copyAt(place), "heldFor", -1)) return false;
    advance(place);
    return true;
  },
  learnTable: (place) => {
    const { table } = place.world.partitions[place.partition]!;
    return change(copyAt(place), "table", table);
  },
  read(place) {
    const copy = copyAt(place);
    if (copy.role !== "primary") return false;
    const commits = copy.log.filter(({ type }) => type === "run").map(({ id }) => id);
    if (place.world.rules.readsEarly === true) {
      for (const id of commits) place.world.shown[id] = true;
    } else copy.waiting.push({ type: "read", length: copy.log.length, commits });
    advance(place);
    return true;
  },
  merge(place) {
    const copy = copyAt(place);
    if (copy.isDegraded) return false;
    if (copy.role === "primary")
      return !copy.waiting.some(({ type }) => type === "merged") && flush(place);
    return hasPrimary(place) && !isBusy(place, nodeOf(copy.primary)) && flush(place);
  },
  moveTime(place) {
    const time = copyAt(place).role === "primary" ? nextTime(place) : undefined;
    if (time !== undefined) moveTime(place, time);
    return time !== undefined;
  },
  forget: (place) => forget(copyAt(place), place.world.rules),
  ask(place, other) {
    const { turn } = copyAt(place);
    if (turn === null || turn.askCount >= 3) return false;
    ask(place, other);
    return true;
  },
  cutOff(place) {
    const { turn } = copyAt(place);
    if (turn !== null) cutOff(place, turn);
    return turn !== null;
  },
  deliver(place, other, name) {
    const entry = deliverable(place).find((sent) => sendOf(sent) === name);
    if (entry !== undefined) deliver(place, entry, other);
    return entry !== undefined;
  },
  tellOver(place, other, name) {
    const entry = overAt(place).find((sent) => sendOf(sent) === name);
    if (entry !== undefined) tellOver(place, entry, other);
    return entry !== undefined;
  },
};

/** Followers that lack something, with nothing on its way. */
export function laggards(place: Place): number[] {
  if (copyAt(place).role !== "primary") return [];
  return peersOf(place).filter((peer) => !isUpToDate(place, peer) && !isBusy(place, nodeOf(peer)));
}

function isBusy({ world, partition, node }: Place, other: number): boolean {
  const { queues } = world.partitions[partition]!;
  return queues[node]![other]!.length > 0 || queues[other]![node]!.length > 0;
}

/** What this process may deliver now. */
export function deliverable(place: Place): RunEntry[] {
  const copy = copyAt(place);
  if (copy.role !== "primary") return [];
  if (place.world.rules.clockEnds !== true && committedDeliveryDeadline(copy) < 0) return [];
  return outboxOf(copy);
}

/** Of which sends it can say that they are over. */
export function overAt(place: Place): RunEntry[] {
  const copy = copyAt(place);
  if (copy.role !== "primary") return [];
  return copy.log
    .filter((entry) => entry.type === "run")
    .filter((entry) => entry.sends && isOver(copy, entry));
}

/** Of a request or an answer on its way, by its name. */
const callEvents: Record<string, (world: World, key: string, to: number) => boolean> = {
  arrive(world, key) {
    const at = world.requests.findIndex((request) => request.key === key);
    const request = world.requests[at];
    if (request === undefined) return false;
    const { partition, to: node } = request;
    if (!world.nodes[node]!.isUp || world.nodes[node]!.isPaused) return false;
    const wasAdmitted = request.isAdmitted;
    const isTaken = arrive({ world, partition, node }, request);
    if (isTaken) world.requests.splice(at, 1);
    return isTaken || request.isAdmitted !== wasAdmitted;
  },
  copy(world, key, to) {
    const request = world.requests.find((other) => other.key === key);
    if (request?.by !== null || request.type !== "call" || !world.nodes[to]!.isUp) return false;
    makeCopy(world, request, to);
    return true;
  },
  answer(world, key) {
    const at = world.answers.findIndex(({ request }) => request.key === key);
    const answered = world.answers[at];
    if (answered === undefined) return false;
    const { by } = answered.request;
    const node = by === null ? -1 : nodeOf(by.process);
    if (by === null) {
      if (world.clients[answered.request.client]!.isAsleep) return false;
      receiveAnswer(world, answered);
    } else if (world.nodes[node]!.isPaused) return false;
    world.answers.splice(at, 1);
    if (by !== null && world.nodes[node]!.isUp) {
      onAnswer({ world, partition: 0, node }, answered, by);
    }
    return true;
  },
  lose(world, key) {
    const at = world.answers.findIndex(({ request }) => request.key === key);
    if (at >= 0) world.answers.splice(at, 1);
    return at >= 0;
  },
};

/** Returns whether the event was possible. */
export function apply(world: World, event: Event): boolean {
  const [type, a, b, c, d] = event;
  const isDone = perform(world, type, [a, b, c, d]);
  if (isDone && !world.mayCrash && isHealthy(world)) world.mayCrash = true;
  return isDone;
}

type Arguments = readonly (number | string | undefined)[];

function perform(world: World, type: string, [a, b, c, d]: Arguments): boolean {
  const ofCall = callEvents[type];
  if (ofCall !== undefined) return ofCall(world, String(a), Number(b));
  const ofWorld = worldEvents[type];
  if (ofWorld !== undefined) return ofWorld(world, Number(a), Number(b));
  if (type === "setTable") return setTable(world, Number(a), String(b));
  const place = { world, partition: Number(a), node: Number(b) };
  const { isUp, isPaused } = world.nodes[place.node]!;
  if (!isUp || isPaused) return false;
  return replicaEvents[type]!(place, Number(c), String(d));
}

function setTable(world: World, partition: number, table: string): boolean {
  world.partitions[partition]!.table = table.split(",").map(Number);
  return true;
}

/** Every partition has a full owner set that is up and equal. */
function isHealthy(world: World): boolean {
  return world.partitions.every(({ copies }, partition) =>
    copies.some((_, node) => isHealthyLeadership({ world, partition, node }, copies)),
  );
}

function isHealthyLeadership(place: Place, copies: World["partitions"][number]["copies"]): boolean {
  const { world } = place;
  const copy = copyAt(place);
  const owners = ownersOf(copy);
  if (copy.role !== "primary" || copy.isDegraded || owners.length < 3) return false;
  const isEqual = (owner: number) => {
    const node = nodeOf(owner);
    const other = copies[node]!;
    const isThere = world.nodes[node]!.isUp && processOn(world, node) === owner;
    return isThere && other.synced === copy.promised && other.log.length === copy.log.length;
  };
  return owners.every(isEqual) && copies.every(({ promised }) => promised <= copy.promised);
}
