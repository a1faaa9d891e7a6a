/** Rules 7–9 and 28: how a process becomes primary, by the living or by the disks. */
import { areEnough, isMostlyDead } from "./enough.ts";
import { diskFails, isDead, keepsLog, newestOn, speaksFor } from "./lives.ts";
import { append } from "./log.ts";
import { isLinked, tell } from "./messages.ts";
import { agrees, allSets, everyOwner, livingSets, type OwnerSet } from "./owner-sets.ts";
import { advance, audienceOf, sendSnapshot, stepDown, sync } from "./stream.ts";
import {
  eraOf,
  nodeOf,
  numberOf,
  termOf,
  type Copy,
  type Election,
  type Message,
  type Node,
  type Owners,
  type ProcessId,
  type Term,
  type World,
} from "./world.ts";

/** Whether it is an owner, or speaks for one, as far as it knows. */
export function mayTakeOver(world: World, node: Node): boolean {
  const { copy, removedFrom, role, election, id } = node;
  if (role === "primary" || election !== null) return false;
  if (copy.stream < 0 || removedFrom === copy.stream) return false;
  return everyOwner(copy.owners).some((owner) => speaksFor(world, id, owner));
}

export function beginTakeover(world: World, node: Node): void {
  const { rules } = world.bounds;
  const { copy, id } = node;
  const highest = Math.max(node.highest, node.promised);
  const isLeap =
    node.mustLeap ||
    (rules.disksAlways === true && copy.owners.processes.some((owner) => isDead(node, owner))) ||
    livingSets(copy.owners).some((set) => isMostlyDead(node, set)) ||
    eraOf(highest) > eraOf(copy.stream);
  if (isLeap && node.isFull && !isAlone(world, node, copy.owners)) return;
  const term =
    isLeap && rules.noEra !== true
      ? termOf(eraOf(highest) + 1, 1, id)
      : termOf(eraOf(highest), numberOf(highest) + 1, id);
  node.election = { term, isLeap, promises: {}, asked: [] };
  goOn(world, node);
}

/** Rule 28: by its own copy the living would decide, but a later one shows that they were removed. */
export function learnOwners(world: World, node: Node, later: Copy): void {
  if (bestCopy(node.copy, [later]) !== later || world.bounds.rules.heirWaits === true) return;
  const { processes } = later.owners;
  const isHeir = processes.some((owner) => speaksFor(world, node.id, owner));
  const isKnown = livingSets(node.copy.owners).some((set) => isMostlyDead(node, set));
  if (isHeir && !isKnown && isMostlyDead(node, processes)) node.mustLeap = true;
}

/** Rule 30: no other disk has a say. */
function isAlone(world: World, { id }: Node, owners: Owners): boolean {
  return everyOwner(owners).every((owner) => speaksFor(world, id, owner));
}

/** Asks whom it has not asked, and leads when enough have promised. */
function goOn(world: World, node: Node): void {
  const election = node.election!;
  const best = bestCopy(node.copy, Object.values(election.promises));
  const { owners } = best;
  const mustLeap =
    livingSets(owners).some((set) => isMostlyDead(node, set)) ||
    eraOf(best.stream) < eraOf(election.term);
  if (!election.isLeap && mustLeap) {
    node.mustLeap = true;
    node.election = null;
    return;
  }
  if (!owners.processes.some((owner) => speaksFor(world, node.id, owner))) {
    // Rule 12: others lead.
    node.removedFrom = node.copy.stream;
    node.election = null;
    return;
  }
  if (!election.isLeap && !owners.processes.includes(node.id)) {
    node.election = null;
    return;
  }
  ask(world, node, new Set([...everyOwner(owners), ...everyOwner(node.copy.owners)]));
  if (isElected(world, node, best)) lead(world, node, best);
}

/** Rule 28: a leap also asks who writes the disks of the dead now. */
function ask(world: World, node: Node, owners: Iterable<ProcessId>): void {
  const { term, isLeap, asked } = node.election!;
  for (const owner of owners) {
    const isGone = isDead(node, owner);
    if (isGone && !isLeap) continue;
    const process = isGone ? newestOn(node, nodeOf(owner)) : owner;
    if (process === node.id || asked.includes(process)) continue;
    asked.push(process);
    tell(world, node, process, { type: "prepare", term, isLeap });
  }
}

function isElected(world: World, node: Node, best: Copy): boolean {
  const { rules } = world.bounds;
  const { term, isLeap, promises } = node.election!;
  const voters = [node.id, ...Object.keys(promises).map(Number)];
  const hasPromised = (process: ProcessId) => voters.includes(process);
  const sets = isLeap ? allSets(best.owners) : livingSets(best.owners);
  const isHeard = (process: ProcessId) => voters.some((voter) => speaksFor(world, voter, process));
  const isEnough = sets.every((set) => {
    if (agrees(set, hasPromised, (process) => isDead(node, process))) return true;
    const mayDisksSpeak = isMostlyDead(node, set) || rules.disksAlways === true;
    return isLeap && mayDisksSpeak && areEnough(world, node, set, isHeard);
  });
  if (!isEnough || (isLeap && !areWitnessesHeard(world, node, sets.flat()))) return false;
  if (term <= node.promised) return false;
  if (isLeap && node.isFull && !isAlone(world, node, best.owners)) return false;
  if (rules.noEra === true) return true;
  return isLeap ? eraOf(term) > eraOf(best.stream) : eraOf(term) === eraOf(best.stream);
}

/**
 * Rule 8: nobody speaks for dead owners without a log. Those who run on their nodes now, or on those of the table,
 * may know of later owners.
 */
function areWitnessesHeard(world: World, node: Node, owners: OwnerSet): boolean {
  const isSilent = (owner: ProcessId) => !keepsLog(world, owner) && isDead(node, owner);
  if (!owners.some(isSilent) || world.bounds.rules.skipsWitnesses === true) return true;
  const nodes = [...new Set([...owners.map(nodeOf), ...node.table])];
  const witnesses = nodes
    .filter((other) => isLinked(world, node, other))
    .map((other) => newestOn(node, other));
  ask(world, node, witnesses);
  const { promises } = node.election!;
  // Rule 30: the promise of a full disk cannot come.
  return witnesses.every(
    (witness) => witness === node.id || witness in promises || diskFails(world, node, witness),
  );
}

/** The highest (term, position): one copy, never a union. */
function bestCopy(own: Copy, promised: readonly Copy[]): Copy {
  let best = own;
  for (const copy of promised) {
    const isNewer = copy.stream === best.stream && copy.position > best.position;
    if (copy.stream > best.stream || isNewer) best = copy;
  }
  return best;
}

function lead(world: World, node: Node, best: Copy): void {
  const election = node.election!;
  const { term, isLeap } = election;
  const owners = inherit(world, node, best.owners);
  if (isLeap) {
    world.leapCount += 1;
    logPromise(world, node, term);
  }
  node.promised = node.highest = term;
  node.copy = { stream: term, position: 0, commits: best.commits, owners };
  node.role = "primary";
  node.primary = node.id;
  node.acked = {};
  node.waiting = [];
  node.election = null;
  node.mustLeap = false;
  append(world, node);
  for (const to of audienceOf(node)) sendSnapshot(world, node, to);
  advance(world, node);
}

/** Rule 26: whoever speaks for a dead owner has its seat after a leap. Others keep theirs, dead or not. */
function inherit(world: World, node: Node, { processes, previous, unsettled }: Owners): Owners {
  const { rules } = world.bounds;
  const { isLeap } = node.election!;
  const heirs = isLeap ? heirsOf(world, node, processes) : [];
  const heirOf = (owner: ProcessId) =>
    isDead(node, owner) ? heirs.find((heir) => speaksFor(world, heir, owner)) : undefined;
  const next =
    rules.dropDead === true
      ? [...processes.filter((owner) => !isDead(node, owner)), ...heirs]
      : processes.map((owner) => heirOf(owner) ?? owner);
  const owners = [...new Set(next)];
  if (rules.leapForgets === true && isLeap) {
    return { processes: owners, position: 0, previous: [], unsettled: null };
  }
  const replaced = previous.map((set) => set.processes);
  if (owners.join() !== processes.join()) replaced.push(processes);
  return {
    processes: owners,
    position: 0,
    previous: replaced.map((set) => ({ processes: set, position: 0 })),
    unsettled: unsettled === null ? null : { ...unsettled, position: 0 },
  };
}

/** Who was heard and writes the disk of a dead owner now. */
function heirsOf(world: World, node: Node, owners: readonly ProcessId[]): ProcessId[] {
  const voters = [node.id, ...Object.keys(node.election!.promises).map(Number)];
  return voters.filter((voter) =>
    owners.some(
      (owner) => owner !== voter && isDead(node, owner) && speaksFor(world, voter, owner),
    ),
  );
}

/** Rule 28: the promise of a leap is synced before anybody hears of it. */
function logPromise(world: World, node: Node, term: Term): void {
  if (world.bounds.rules.promiseInMemory === true) return;
  node.loggedPromise = term;
  append(world, node);
  sync(world, node);
}

/** Rule 9: to promise is to tell. */
export function onPrepare(
  world: World,
  node: Node,
  { term, isLeap, from }: Extract<Message, { type: "prepare" }>,
): void {
  if (term <= node.promised) {
    tell(world, node, from, { type: "stale", term: node.promised });
    return;
  }
  stepDown(world, node);
  node.promised = term;
  node.primary = -1;
  if (isLeap) logPromise(world, node, term);
  if (isLeap && node.isFull) return;
  tell(world, node, from, { type: "promise", term, copy: node.copy });
}

export function onPromise(
  world: World,
  node: Node,
  { term, copy, from }: Extract<Message, { type: "promise" }>,
): void {
  const election: Election | null = node.election;
  if (election?.term !== term) return;
  election.promises[from] = copy;
  goOn(world, node);
}
