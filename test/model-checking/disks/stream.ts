/** Rules 4, 5, 23 and 27: how a primary feeds the others, and what waits for memory or for disks. */
import {
  committedPosition,
  diskAgrees,
  heldBy,
  isKept,
  isMostlyDead,
  mayBeDurable,
  settledPosition,
} from "./enough.ts";
import { isDead, newestOn } from "./lives.ts";
import { append, syncedPosition, write } from "./log.ts";
import { tell } from "./messages.ts";
import { countOf, everyOwner, isSettled, majority, withoutSay } from "./owner-sets.ts";
import {
  nodeOf,
  type Copy,
  type Node,
  type Outcome,
  type ProcessId,
  type Request,
  type Waiting,
  type World,
} from "./world.ts";

/** What has been appended is on disk, and whoever leads is told. */
export function sync(world: World, node: Node): void {
  write(node);
  const { copy, role, primary, promised, askedFor } = node;
  if (role === "primary") advance(world, node);
  if (role === "primary" || primary < 0 || copy.stream !== promised) return;
  const isAwaited = askedFor >= 0 && syncedPosition(node) >= askedFor;
  if (world.bounds.rules.reportsWhenAsked === true && !isAwaited) return;
  node.askedFor = -1;
  acknowledge(world, node, primary);
}

/** Rule 23: two positions. */
export function acknowledge(world: World, node: Node, to: ProcessId): void {
  const { promised, copy } = node;
  const isEarly = world.bounds.rules.ackBeforeSync === true;
  const synced = isEarly ? copy.position : syncedPosition(node);
  tell(world, node, to, { type: "ack", term: promised, held: copy.position, synced });
}

/** Whom the stream goes to: owners, replaced ones, who writes their disks now, and who is to join. */
export function audienceOf(primary: Node): ProcessId[] {
  const all = new Set(Object.keys(primary.acked).map(Number));
  for (const owner of everyOwner(primary.copy.owners)) {
    all.add(isDead(primary, owner) ? newestOn(primary, nodeOf(owner)) : owner);
  }
  all.delete(primary.id);
  return [...all].filter((process) => !isDead(primary, process));
}

export function sendSnapshot(world: World, primary: Node, to: ProcessId): void {
  const { promised, copy } = primary;
  const isAsking = isWaitingForDisks(world, primary);
  tell(world, primary, to, { type: "snapshot", term: promised, copy, isAsking });
}

/** The primary gives a change the next position. */
export function commit(world: World, primary: Node, change: Partial<Copy>): void {
  const { promised } = primary;
  const copy = { ...primary.copy, ...change, position: primary.copy.position + 1 };
  primary.copy = copy;
  append(world, primary);
  const isAsking = isWaitingForDisks(world, primary);
  for (const to of audienceOf(primary)) {
    tell(world, primary, to, { type: "delta", term: promised, copy, isAsking });
  }
}

/** Durable calls do; so do owner changes, and after a leap even memory calls. */
function isWaitingForDisks(world: World, primary: Node): boolean {
  const { owners } = primary.copy;
  return (
    !isSettled(owners) ||
    isMostlyDead(primary, owners.processes) ||
    primary.waiting.some(({ request }) => world.calls[request.call]!.isDurable)
  );
}

/** Sees what memories and disks hold by now, and does what has waited for it. */
export function advance(world: World, primary: Node): void {
  if (primary.role !== "primary") return;
  const committed = settle(world, primary);
  const due = primary.waiting.filter((waiting) => isDue(world, primary, waiting, committed));
  primary.waiting = primary.waiting.filter((waiting) => !due.includes(waiting));
  for (const waiting of due) confirm(world, primary, waiting);
  showKept(world, primary, committed);
}

/**
 * Rule 23: a primary may tell what is kept at any time, and queries of any later primary may then
 * show it. So all of it must stay, including what was inherited or answered from memory.
 */
function showKept(world: World, primary: Node, committed: number): void {
  if (!mayBeDurable(world, primary)) return;
  let kept = committed;
  while (kept >= 0 && !isKept(world, primary, kept)) kept--;
  if (kept < 0) return;
  for (const id of Object.keys(primary.copy.commits)) {
    const [stream, position] = id.split(".").map(Number);
    if (stream !== primary.copy.stream || position! <= kept) world.durable[id] = true;
  }
}

/** Rule 27: sees which replaced owner sets have no say any more. Returns what is committed then. */
function settle(world: World, primary: Node): number {
  let committed = committedPosition(world, primary);
  if (world.bounds.rules.keepsOneSet !== true) {
    endSay(world, primary, -1, settledPosition(world, primary, committed));
    return committed;
  }
  // With fewer sets that have to agree, more may be committed.
  while (endSay(world, primary, committed, -1)) committed = committedPosition(world, primary);
  const { unsettled } = primary.copy.owners;
  const isSynced =
    unsettled !== null && diskAgrees(world, primary, unsettled.processes, unsettled.position);
  if (isSynced) endSay(world, primary, committed, unsettled.position);
  return committed;
}

function endSay(world: World, primary: Node, committed: number, synced: number): boolean {
  if (!forgetOwners(world, primary, committed, synced)) return false;
  const { promised: term } = primary;
  for (const to of audienceOf(primary)) {
    tell(world, primary, to, { type: "sets-dropped", term, committed, synced });
  }
  return true;
}

/** Returns whether there were any to forget. */
export function forgetOwners(world: World, node: Node, committed: number, synced: number): boolean {
  const { owners } = node.copy;
  const next = withoutSay(owners, committed, synced);
  const isSame =
    next.previous.length === owners.previous.length && next.unsettled === owners.unsettled;
  if (isSame) return false;
  node.copy = { ...node.copy, owners: next };
  append(world, node);
  return true;
}

function isDue(world: World, primary: Node, waiting: Waiting, committed: number): boolean {
  const { request, position, isRepetition } = waiting;
  if (position > committed) return false;
  if (!world.calls[request.call]!.isDurable) return true;
  const isTrusted = isRepetition && world.bounds.rules.hitEarly === true;
  return isTrusted || isKept(world, primary, position);
}

function confirm(world: World, primary: Node, { request, position, commit }: Waiting): void {
  answer(world, request, "ok");
  if (world.calls[request.call]!.isDurable && mayBeDurable(world, primary))
    world.durable[commit] = true;
  else if (!world.hasLostMuch || isHeldByLiving(world, primary, position)) {
    world.inMemory[commit] = true;
  }
}

/** What a process said before a crash promises nothing if that was the second crash. */
function isHeldByLiving(world: World, primary: Node, position: number): boolean {
  const { processes } = primary.copy.owners;
  const isHolding = (process: ProcessId) => {
    const { id, isUp } = world.nodes[nodeOf(process)]!;
    return isUp && id === process && heldBy(primary, process) >= position;
  };
  return countOf(processes, isHolding) >= majority(processes.length);
}

function answer(world: World, request: Request, outcome: Outcome): void {
  world.answers.push({ request, outcome });
}

/** A call that has run before is answered from its commit, which may still have to wait. */
export function run(world: World, node: Node, request: Request): void {
  const { isDurable: mustSync } = world.calls[request.call]!;
  if (node.role !== "primary") {
    answer(world, request, "unavailable");
    return;
  }
  const { commits, stream, position } = node.copy;
  const known = Object.keys(commits).find((id) => commits[id] === request.call);
  if (known === undefined) {
    const id = `${stream}.${position + 1}`;
    const waiting = { request, position: position + 1, commit: id, isRepetition: false };
    node.waiting.push(waiting);
    commit(world, node, { commits: { ...commits, [id]: request.call } });
  } else {
    node.waiting.push({ request, position, commit: known, isRepetition: true });
    if (mustSync && world.bounds.rules.reportsWhenAsked === true) askForSync(world, node);
  }
  advance(world, node);
}

/** There is no delta that could ask. */
function askForSync(world: World, primary: Node): void {
  const { promised, copy } = primary;
  for (const to of audienceOf(primary)) {
    tell(world, primary, to, { type: "ask", term: promised, position: copy.position });
  }
}

/** Rule 10. */
export function stepDown(world: World, node: Node): void {
  node.election = null;
  if (node.role !== "primary") return;
  for (const { request } of node.waiting) answer(world, request, "indeterminate");
  node.waiting = [];
  node.role = "follower";
  node.acked = {};
  node.primary = -1;
}
