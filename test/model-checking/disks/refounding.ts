/** Rules 34 and 35: a partition that has lost all its owners begins a new epoch, and older copies are set aside. */
import { crash, forget } from "./faults.ts";
import { newestOn, speaksFor } from "./lives.ts";
import { append } from "./log.ts";
import { greet, isLinked } from "./messages.ts";
import { everyOwner } from "./owner-sets.ts";
import { advance, stepDown } from "./stream.ts";
import {
  emptyDisk,
  epochOf,
  eraOf,
  erasPerEpoch,
  nodeOf,
  termOf,
  type Copy,
  type Founding,
  type Node,
  type Term,
  type World,
} from "./world.ts";

/** Whether a process could be elected with its copy. */
export function holds(world: World, { id, copy, removedFrom }: Node): boolean {
  if (copy.stream < 0 || removedFrom === copy.stream) return false;
  return copy.owners.processes.some((owner) => speaksFor(world, id, owner));
}

function mayHoldAfterRestart({ id, disk }: Node): boolean {
  return disk.owners.processes.some((owner) => nodeOf(owner) === nodeOf(id));
}

/** All owners crash, and the operator gives them up. One node is never given up, and so takes part in every founding. */
export function loseOwners(world: World): boolean {
  const copies = world.nodes.flatMap(({ isUp, copy, disk }) => (isUp ? [copy, disk] : [disk]));
  const named = copies.flatMap(({ owners }) => everyOwner(owners)).map(nodeOf);
  const lost = world.nodes.filter((_, node) => named.includes(node));
  const isLeft = (node: Node) => world.givenUp[nodeOf(node.id)]! < 0 && !lost.includes(node);
  if (world.isLost || !world.nodes.some(isLeft)) return false;
  for (const node of lost) {
    if (node.isUp) crash(world, node, 0);
    world.givenUp[nodeOf(node.id)] = node.id;
  }
  world.inMemory = {};
  world.isLost = true;
  return true;
}

/** A process is told to forget the nodes that were given up and have not returned, and begins to ask the others. */
export function beginFounding(world: World, node: Node): boolean {
  if (node.founding !== null || holds(world, node)) return false;
  for (const [other, { id }] of world.nodes.entries())
    if (world.givenUp[other] === id) forget(world, node, other);
  node.founding = { first: {}, second: [], newest: [...node.known], term: 0 };
  return true;
}

/** The nodes that have to answer. Each answer may name a process of which the founder has not heard. */
function awaited(world: World, node: Node): number[] {
  const isAwaited = (other: number) =>
    world.bounds.rules.foundsWithoutSilent === true
      ? isLinked(world, node, other)
      : node.forgotten[other]! < Math.max(node.founding!.newest[other]!, newestOn(node, other));
  return [...world.nodes.keys()].filter(isAwaited);
}

function standingOf({ id, promised, copy }: Node): string {
  return [id, promised, copy.stream, copy.position].join();
}

/** A founder asks a node: first what it has, and once all have answered, whether that is still so. */
export function survey(world: World, node: Node, asked: number): boolean {
  const { rules } = world.bounds;
  const { founding } = node;
  if (founding === null || founding.second.includes(asked) || !isLinked(world, node, asked))
    return false;
  const other = world.nodes[asked]!;
  const isFirst = !(asked in founding.first);
  if (!isFirst && !awaited(world, node).every((one) => one in founding.first)) return false;
  const hasRival = other !== node && other.founding !== null && rules.foundsTwice !== true;
  const isLate = isFirst ? founding.second.length > 0 : founding.first[asked] !== standingOf(other);
  if (holds(world, other) || hasRival || isLate) node.founding = null;
  else if (isFirst) note(world, founding, other);
  else announce(world, founding, asked);
  return true;
}

function note(world: World, founding: Founding, other: Node): void {
  founding.first[nodeOf(other.id)] = standingOf(other);
  for (const [node, process] of other.known.entries())
    founding.newest[node] = Math.max(founding.newest[node]!, process);
  const epoch = Math.max(epochOf(other.promised), world.epochs[nodeOf(other.id)]!);
  const era = world.bounds.rules.noEpoch === true ? eraOf(other.promised) + 1 : nextEpoch(epoch);
  founding.term = Math.max(founding.term, termOf(era, 1, 0));
}

const nextEpoch = (epoch: number): number => (epoch + 1) * erasPerEpoch;

/** The node syncs the new epoch's number to its disk before it answers. */
function announce(world: World, founding: Founding, asked: number): void {
  founding.second.push(asked);
  if (world.bounds.rules.epochUntold === true) return;
  world.epochs[asked] = Math.max(world.epochs[asked]!, epochOf(founding.term));
}

export function found(world: World, node: Node): boolean {
  const { founding, id } = node;
  if (founding === null || !awaited(world, node).every((one) => founding.second.includes(one)))
    return false;
  node.founding = null;
  if (holds(world, node)) return true;
  const isNewest = ({ stream }: Copy) => stream >= world.foundedAt;
  const isHeld = world.nodes.some((other) =>
    other.isUp
      ? holds(world, other) && isNewest(other.copy)
      : mayHoldAfterRestart(other) && isNewest(other.disk),
  );
  if (isHeld && !world.isLost) world.fault ??= "R1 it begins anew although an owner is left";
  const term = founding.term + id;
  setAside(world, node);
  world.isLost = false;
  world.foundedAt = node.promised = node.highest = term;
  const owners = { processes: [id], position: 0, previous: [], unsettled: null };
  node.copy = { stream: term, position: 0, commits: {}, owners };
  node.role = "primary";
  node.primary = id;
  append(world, node);
  for (const other of world.nodes.keys()) greet(world, node, other);
  advance(world, node);
  return true;
}

/** Rule 35: a process gives up its copy before it acts on any term of a later epoch. */
export function meetEpoch(world: World, node: Node, term: Term): void {
  if (node.copy.stream < 0 || epochOf(term) <= epochOf(node.copy.stream)) return;
  if (world.bounds.rules.oldCopiesStay === true) keep(world, node);
  else setAside(world, node);
}

function keep(world: World, { copy }: Node): void {
  for (const commit of Object.keys(copy.commits)) world.aside[commit] = true;
}

function setAside(world: World, node: Node): void {
  if (world.bounds.rules.oldCopiesAreDropped !== true) keep(world, node);
  stepDown(world, node);
  const { promised: _, ...noCopy } = emptyDisk;
  node.copy = noCopy;
  node.mustLeap = false;
  append(world, node);
}
