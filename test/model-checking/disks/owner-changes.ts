/** Rules 13, 26 and 30: the owner set follows the table, one seat at a time, and dead owners keep theirs until then. */
import { committedPosition, heldBy, leadsFromMemory } from "./enough.ts";
import { diskFails, isDead, isLost, keepsLog, newestOn } from "./lives.ts";
import { syncedPosition } from "./log.ts";
import { isLinked } from "./messages.ts";
import { countOf, isSettled, majority, type OwnerSet } from "./owner-sets.ts";
import { advance, audienceOf, commit, sendSnapshot } from "./stream.ts";
import { nodeOf, type Node, type ProcessId, type World } from "./world.ts";

/** Rule 27: planned changes wait while so many replaced owner sets are not settled. */
const openSetsMax = 2;
/** With `dropDead`: as many as the partition can name. */
const droppingSetsMax = 8;

/** What the primary would do next for it. */
export type OwnerStep =
  | { readonly type: "change"; readonly owners: OwnerSet }
  | { readonly type: "invite"; readonly process: ProcessId };

export function nextOwnerStep(world: World, node: Node): OwnerStep | undefined {
  if (node.role !== "primary") return undefined;
  const { rules } = world.bounds;
  const { position, previous } = node.copy.owners;
  const committed = committedPosition(world, node);
  const dropping = rules.dropDead === true ? dropped(world, node, committed) : null;
  if (dropping !== null) return dropping;
  const isHeldUp = rules.keepsOneSet !== true && previous.length >= openSetsMax;
  if (committed < position || isHeldUp) return undefined;
  return addition(world, node, committed) ?? removal(world, node, committed);
}

export function changeOwners(world: World, node: Node, step: OwnerStep): void {
  if (step.type === "invite") {
    sendSnapshot(world, node, step.process);
    return;
  }
  const { owners, position: last } = node.copy;
  const position = last + 1;
  const previous = [...owners.previous, { processes: owners.processes, position }];
  commit(world, node, { owners: { ...owners, processes: step.owners, position, previous } });
  advance(world, node);
}

/** With `dropDead`: all at once, for a set with one fewer may still lack a majority that lives. */
function dropped(world: World, node: Node, committed: number): OwnerStep | null {
  const { processes, previous } = node.copy.owners;
  const living = processes.filter((owner) => !isDead(node, owner));
  if (living.length === processes.length || previous.length >= droppingSetsMax) return null;
  return isSafe(world, node, living, committed) ? { type: "change", owners: living } : null;
}

/** The processes of the table, as far as they can be reached. */
function wantedBy(world: World, node: Node): (ProcessId | undefined)[] {
  return node.table.map((other) =>
    isLinked(world, node, other) ? newestOn(node, other) : undefined,
  );
}

function addition(world: World, node: Node, committed: number): OwnerStep | undefined {
  const { processes } = node.copy.owners;
  for (const process of wantedBy(world, node)) {
    if (process === undefined || processes.includes(process)) continue;
    if (heldBy(node, process) < node.copy.position) {
      if (isBusy(world, node, nodeOf(process)) || leadsFromMemory(node)) continue;
      return { type: "invite", process };
    }
    const seat = seatFor(world, node, process);
    const owners = [...processes.filter((owner) => owner !== seat), process];
    if (!sparesFailing(world, node, owners)) continue;
    if (seat !== undefined || isSafe(world, node, owners, committed)) {
      return { type: "change", owners };
    }
  }
  return undefined;
}

/** Rule 30: a set must be able to do without those whose id may be on no disk, or come nearer to that. */
function sparesFailing(world: World, node: Node, next: OwnerSet): boolean {
  const fails = (owner: ProcessId) => !isDead(node, owner) && diskFails(world, node, owner);
  if (!next.some(fails) || world.bounds.rules.countsOnFull === true) return true;
  const isSound = (owner: ProcessId) =>
    keepsLog(world, owner) && !fails(owner) && !isLost(world, node, owner);
  const margin = (set: OwnerSet) => 2 * countOf(set, isSound) - set.length;
  const { processes } = node.copy.owners;
  const addsFailing = next.some((owner) => fails(owner) && !processes.includes(owner));
  return margin(next) >= (addsFailing ? 0 : Math.min(0, margin(processes)));
}

/** The dead owner whose seat it takes, best that of its own node. */
function seatFor(world: World, node: Node, process: ProcessId): ProcessId | undefined {
  if (world.bounds.rules.dropDead === true) return undefined;
  const { processes } = node.copy.owners;
  return (
    processes.find((owner) => nodeOf(owner) === nodeOf(process)) ??
    processes.find((owner) => isDead(node, owner))
  );
}

function removal(world: World, node: Node, committed: number): OwnerStep | undefined {
  const { copy, id } = node;
  const { processes } = copy.owners;
  const wanted = wantedBy(world, node);
  const areIn = wanted.every(
    (process) =>
      process !== undefined &&
      processes.includes(process) &&
      heldBy(node, process) === copy.position,
  );
  if (!areIn) return undefined;
  for (const owner of processes) {
    if (owner === id || wanted.includes(owner)) continue;
    const owners = processes.filter((other) => other !== owner);
    if (!sparesFailing(world, node, owners)) continue;
    if (owners.length === 1 && !mayBeAlone(world, node)) continue;
    if (isSafe(world, node, owners, committed)) return { type: "change", owners };
  }
  return undefined;
}

/** Rule 28: only its heir could lead after a crash, and needs a copy in which it speaks for an owner. */
function mayBeAlone(world: World, node: Node): boolean {
  if (!keepsLog(world, node.id) || world.bounds.rules.aloneInMemory === true) return true;
  return syncedPosition(node) >= node.copy.owners.position;
}

/** Never a set whose majority is not connected and caught up. */
function isSafe(world: World, node: Node, next: OwnerSet, committed: number): boolean {
  const isThere = (process: ProcessId) =>
    process === node.id ||
    (isLinked(world, node, nodeOf(process)) &&
      !isDead(node, process) &&
      heldBy(node, process) >= committed);
  return countOf(next, isThere) >= majority(next.length);
}

function isBusy(world: World, node: Node, other: number): boolean {
  const self = nodeOf(node.id);
  return world.queues[self]![other]!.length > 0 || world.queues[other]![self]!.length > 0;
}

/** Followers that lack something, or have not told what their disk holds, with nothing on its way. */
export function laggards(world: World, node: Node): ProcessId[] {
  if (node.role !== "primary") return [];
  return audienceOf(node).filter((process) => {
    const other = nodeOf(process);
    if (!isLinked(world, node, other) || isBusy(world, node, other)) return false;
    if (heldBy(node, process) < node.copy.position) return true;
    const isOpen = !isSettled(node.copy.owners);
    const isQuiet = world.nodes[other]!.unsynced.length === 0;
    return isOpen && isQuiet && node.acked[process]!.synced < syncedPosition(node);
  });
}
