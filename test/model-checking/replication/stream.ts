/** Rules 1–5, 10 and 17: how a primary feeds the others, what waits for a majority, and how a leadership ends. */
import { append, hasEntry, watermarkOf, imageOf } from "./copies.ts";
import { isReachable, tell, type Place } from "./messages.ts";
import { committedLength, copyAt, ownersOf, peersOf, previousSets, selfOf } from "./owner-sets.ts";
import {
  watermarkTicks,
  nodeOf,
  type Answer,
  type Copy,
  type Entry,
  type Outcome,
  type ProcessId,
  type Request,
  type Standing,
  type Turn,
  type Waiting,
} from "./world.ts";

/** The primary gives an entry the next position. */
export function commit(place: Place, entry: Entry): void {
  const copy = copyAt(place);
  append(copy, entry, place.world.rules);
  const committed = committedLength(place);
  const { length } = copy.log;
  for (const peer of peersOf(place)) {
    tell(place, peer, { type: "delta", term: copy.promised, length, committed, entry });
  }
}

export function sendSnapshot(place: Place, to: ProcessId): void {
  const copy = copyAt(place);
  tell(place, to, { type: "snapshot", term: copy.promised, image: imageOf(copy) });
}

export function standingOf(place: Place): Standing {
  const copy = copyAt(place);
  const primary = copy.role === "primary" ? selfOf(place) : copy.primary;
  return { synced: copy.synced, owners: ownersOf(copy), primary };
}

/** Whether it follows somebody who leads, as far as it can see. */
export function hasPrimary(place: Place): boolean {
  const { world, partition, node } = place;
  const copy = copyAt(place);
  if (copy.role === "primary") return true;
  if (copy.primary < 0) return false;
  const there = { world, partition, node: nodeOf(copy.primary) };
  if (there.node === node || selfOf(there) !== copy.primary) return false;
  const leader = copyAt(there);
  return (
    isReachable(world, node, there.node) &&
    leader.role === "primary" &&
    leader.promised >= copy.promised
  );
}

/** What a process learns to be committed stays so. */
export function learnCommitted(copy: Copy, length: number): void {
  copy.committed = Math.max(copy.committed, Math.min(length, copy.log.length));
}

/** Sees what a majority holds by now, and does what has waited for it. */
export function advance(place: Place): void {
  const copy = copyAt(place);
  if (copy.role !== "primary") return;
  const committed = committedLength(place);
  learnCommitted(copy, committed);
  forgetLeftMembers(place);
  if (copy.isDegraded && ownersOf(copy).length === 1) {
    copy.isDegraded = false;
    merge(place, copy.fork, selfOf(place));
  }
  const isDone = ({ length }: Waiting) => length <= committed;
  const done = copy.waiting.filter(isDone);
  copy.waiting = copy.waiting.filter((waiting) => !isDone(waiting));
  for (const waiting of done) perform(place, waiting);
}

function perform(place: Place, waiting: Waiting): void {
  const { world } = place;
  const copy = copyAt(place);
  switch (waiting.type) {
    case "answer":
      if (!waiting.answer.isDegraded) world.acknowledged[waiting.answer.commit] = true;
      world.answers.push(waiting.answer);
      return;
    case "read":
      for (const id of waiting.commits) world.shown[id] = true;
      return;
    case "merged":
      if (waiting.by === selfOf(place)) dropMerged(copy, waiting.commits);
      else tell(place, waiting.by, { type: "merged", commits: waiting.commits });
  }
}

export function dropMerged(copy: Copy, commits: readonly string[]): void {
  copy.fork = copy.fork.filter(({ id }) => !commits.includes(id));
}

function forgetLeftMembers(place: Place): void {
  const copy = copyAt(place);
  const fed = new Set([...ownersOf(copy), ...previousSets(copy, place.world.rules).flat()]);
  for (const owner of Object.keys(copy.acked).map(Number)) {
    if (fed.has(owner) || copy.table.includes(nodeOf(owner))) continue;
    // eslint-disable-next-line @typescript-eslint/no-dynamic-delete -- a plain object, so that states can be compared
    delete copy.acked[owner];
  }
}

/** Rule 17: each commit of a fork that is unknown here gets a position. */
export function merge(place: Place, entries: readonly Entry[], by: ProcessId): void {
  const copy = copyAt(place);
  for (const entry of entries) if (!hasEntry(copy, entry.id)) commit(place, entry);
  const commits = entries.map(({ id }) => id);
  copy.waiting.push({ type: "merged", length: copy.log.length, by, commits });
  advance(place);
}

/** Rule 10. */
export function stepDown(place: Place): void {
  const copy = copyAt(place);
  copy.election = null;
  if (copy.role !== "primary") return;
  const outcome = place.world.rules.deposedSaysNotRun === true ? "notRun" : "indeterminate";
  for (const waiting of copy.waiting) {
    if (waiting.type === "answer") answer(place, waiting.answer.request, outcome);
  }
  if (copy.turn !== null) cutOff(place, copy.turn);
  copy.waiting = [];
  copy.role = "follower";
  copy.handingTo = -1;
  copy.heldFor = -1;
  copy.acked = {};
  copy.deliveries = {};
  copy.primary = -1;
}

/** A turn ends without a commit. What it has asked may have run, or may run yet. */
export function cutOff(place: Place, turn: Turn, late?: number): void {
  copyAt(place).turn = null;
  const hasRun = turn.notRunCount < turn.askCount && place.world.rules.turnSaysNotRun !== true;
  if (hasRun) answer(place, turn.request, "indeterminate");
  else if (late === undefined) answer(place, turn.request, "notRun");
  else answer(place, turn.request, "late", { time: late });
}

export function answer(
  place: Place,
  request: Request,
  outcome: Outcome,
  more: Partial<Answer> = {},
): void {
  const blank = { isDegraded: false, time: 0, commit: "" };
  place.world.answers.push({ ...blank, ...more, request, outcome });
}

/** H3: what a call that is late is told. */
export function timeAt(place: Place): number {
  const { clock } = place.world.nodes[place.node]!;
  return Math.max(clock, watermarkOf(copyAt(place)) + watermarkTicks);
}
