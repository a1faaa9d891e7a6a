/** What happens to processes and disks, and when all is well again. */
import { append, syncedPosition } from "./log.ts";
import { keepsLog } from "./lives.ts";
import { greet } from "./messages.ts";
import { allSets, countOf, isSettled } from "./owner-sets.ts";
import { sync } from "./stream.ts";
import {
  bootOf,
  emptyDisk,
  newProcess,
  nodeOf,
  type Copy,
  type Node,
  type ProcessId,
  type World,
} from "./world.ts";

/** Of what was appended and not synced, the first `kept` records have reached the disk. */
export function crash(world: World, node: Node, kept: number): void {
  const self = nodeOf(node.id);
  node.disk = node.unsynced.slice(0, kept).at(-1) ?? node.disk;
  node.unsynced = [];
  node.isUp = false;
  node.role = "follower";
  node.waiting = [];
  for (const other of world.nodes.keys()) {
    if (other === self) continue;
    // What it had sent may still arrive.
    world.queues[other]![self] = [];
    world.links[self]![other] = world.links[other]![self] = false;
  }
  world.requests = world.requests.filter(({ to }) => to !== self);
  if (!world.isWell) {
    world.inMemory = {};
    world.hasLostMuch = true;
  }
  world.isWell = false;
}

export function losePower(world: World, kept: readonly number[]): void {
  world.isWell = false;
  for (const [index, node] of world.nodes.entries()) {
    if (node.isUp) crash(world, node, kept[index]!);
  }
  world.inMemory = {};
}

/** Rule 24: a restarted process is new; rule 25: its disk may speak for those before it. */
export function restart(world: World, before: Node, isFull: boolean): void {
  const { rules } = world.bounds;
  const { id, disk, isDiskLost, table } = before;
  const next = (bootOf(id) + 1) * 8 + nodeOf(id);
  const isBlank = !keepsLog(world, id) || (isDiskLost && rules.blankSpeaks !== true);
  world.earlier[next] = isBlank ? [] : [...world.earlier[id]!, ...(before.isFull ? [] : [id])];
  const node = newProcess(next, disk, world.nodes.length, table);
  node.isFull = isFull && !isBlank;
  // Should it die, it is lost: that is the one loss which D1 allows.
  if (node.isFull) world.mayLoseDisk = false;
  if (rules.keepSeat === true) node.copy = reseat(node.copy, next);
  world.nodes[nodeOf(id)] = node;
}

/** Rule 30: a new log, with the id of the process and all that it holds, replaces the old one. */
export function makeRoom(world: World, node: Node): void {
  node.isFull = false;
  append(world, node);
  for (const other of world.nodes.keys()) greet(world, node, other);
  sync(world, node);
}

function reseat(copy: Copy, process: ProcessId): Copy {
  const processes = copy.owners.processes.map((owner) =>
    nodeOf(owner) === nodeOf(process) ? process : owner,
  );
  return { ...copy, owners: { ...copy.owners, processes } };
}

/** Only a minority of each owner set may lose its disk, or have none (D1). */
export function mayLoseDisk(world: World, node: Node): boolean {
  if (node.isUp || !world.mayLoseDisk || !keepsLog(world, node.id)) return false;
  const copies = world.nodes.flatMap(({ isUp, copy, disk }) => (isUp ? [copy, disk] : [disk]));
  const [newest] = copies.sort(
    (one, other) => other.stream - one.stream || other.position - one.position,
  );
  const isNode = (process: ProcessId) => nodeOf(process) === nodeOf(node.id);
  return allSets(newest!.owners).every((set) => {
    const isWithout = (process: ProcessId) => isNode(process) || !keepsLog(world, process);
    return !set.some(isNode) || countOf(set, isWithout) < set.length / 2;
  });
}

export function loseDisk(world: World, node: Node): void {
  node.disk = emptyDisk;
  node.isDiskLost = true;
  world.mayLoseDisk = false;
}

/** Rule 29: an operator says to a process that a node is gone, with its disk. */
export function forget(world: World, node: Node, gone: number): void {
  node.forgotten[gone] = world.nodes[gone]!.id;
}

/** Notes when the next crash, and the next loss of a disk, are covered again. */
export function lookAround(world: World): void {
  if (!world.isWell && world.nodes.some((node) => isWell(world, node, false))) {
    world.isWell = true;
    world.hasLostMuch = false;
  }
  if (!world.mayLoseDisk && world.nodes.some((node) => isWell(world, node, true))) {
    world.mayLoseDisk = true;
  }
}

/** A primary with a full owner set that is up and equal, in memory or also on disk. */
function isWell(world: World, primary: Node, onDisk: boolean): boolean {
  const { isUp, role, copy, promised } = primary;
  const { processes } = copy.owners;
  if (!isUp || role !== "primary" || processes.length < 3) return false;
  if (onDisk && !isSettled(copy.owners)) return false;
  const isEqual = (owner: ProcessId) => {
    const node = world.nodes[nodeOf(owner)]!;
    const isThere = node.isUp && node.id === owner;
    if (!isThere || node.copy.stream !== promised) return false;
    if (node.copy.position !== copy.position) return false;
    if (!onDisk || !keepsLog(world, owner)) return true;
    return syncedPosition(node) === copy.position && isSettled(node.disk.owners);
  };
  return (
    processes.every(isEqual) && world.nodes.every((node) => !node.isUp || node.promised <= promised)
  );
}
