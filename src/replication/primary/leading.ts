/**
 * What a primary does: it commits and answers, steps down, hands over, changes and dismisses
 * owners, and merges writes that were made without a majority (rules 4, 5, 10, 11, 13, 14 and 17 in
 * `README.md`).
 */
import { assert } from "../../model/assert.ts";
import type { ProcessId } from "../../model/ids.ts";
import { sameTerm } from "../../model/term.ts";
import type { Owners, PartitionMessage, Standing } from "../../wire/replication-messages.ts";
import { flushFork, onMerged } from "../forking.ts";
import type { FollowerLink } from "./follower-link.ts";
import { Handover } from "./handover.ts";
import { planOwners } from "./owner-changes.ts";
import { everyOwner, voiceOf } from "../owner-sets.ts";
import type { PartitionState } from "../partition-state.ts";
import type { Peers } from "../peers.ts";
import { Leadership } from "./leadership.ts";
import { timing } from "../timing.ts";
import { termWriter } from "../../model/writer.ts";
import type { Copy } from "../copy/copy.ts";

/**
 * Makes this process the primary. `copy` must already be at position 0 of the new term.
 * @param giver the previous primary, if it handed over
 */
export function beginLeadership(
  s: PartitionState,
  copy: Copy,
  now: number,
  giver?: ProcessId,
): Leadership {
  assert(copy.synced.process === s.self, "rule 7: a process leads only a term of its own");
  assert(copy.position === 0, "rule 7: a term begins with the best copy as position 0");
  const leadership = new Leadership({
    term: copy.synced,
    writer: termWriter(s.options.random),
    copy,
    peers: s.options.peers,
    effects: s.effects,
    entities: s.options.entities,
    forks: s.options.forks,
    flow: s.options.flow,
    disk: s.disk,
    sliceKeys: s.sliceKeys,
    tailBytesMin: s.options.tailBytesMin,
  });
  s.leadership = leadership;
  s.handover = new Handover(leadership, copy, { now, giver, gaveAwayAt: s.gaveAwayAt });
  s.promise(copy.synced);
  s.see(copy.synced);
  s.primary = s.self;
  s.election = undefined;
  s.attemptAt = Infinity;
  s.attempts = 0;
  s.refusals = 0;
  s.needsLeap = false;
  s.askAt = Infinity;
  s.departed.clear();
  // The previous primary may not have dismissed the owners whose removal was uncommitted.
  const { processes } = copy.owners;
  for (const process of everyOwner(copy.owners)) {
    if (!processes.includes(process)) s.departed.set(process, copy.position);
  }
  leadership.alignLinks([]);
  leadership.stuckSince = now;
  s.endDegraded(now);
  // A fork that was on its way to another primary, or to this one in an earlier term, is sent
  // again.
  if (s.fork !== undefined) s.forkAt = now;
  return leadership;
}

/** Stops being the primary. Calls that ran but were not answered become indeterminate (rule 10). */
export function endLeadership(s: PartitionState, now: number): void {
  if (s.leadership === undefined || s.copy === undefined) return;
  s.leadership.waiters.abandon(s.effects);
  s.leadership.tips.close();
  s.leadership.isServing = false;
  s.leadership.canCommitLocally = false;
  s.leadership = undefined;
  s.handover = undefined;
  s.isMoving = false;
  s.primary = "";
  s.endDegraded(now);
  if (s.fork !== undefined) s.forkAt = now + timing.forkRetryMs;
  waitForPrimary(s, now);
}

/**
 * Recomputes the flags that a primary's fast paths rely on until the next event, such as
 * `isServing` and `isSteady`.
 */
export function noteService(s: PartitionState): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined) return;
  leadership.isServing = s.serving === "primary";
  leadership.isMoving = s.isMoving;
  leadership.awaitsDisks = isAwaitingDisks(s);
  leadership.watermark = copy.calls.watermark.time;
  const isOwing = s.isMoving || s.departed.size > 0 || s.fork !== undefined || s.forkAt < Infinity;
  const isSteady = leadership.isServing && !isOwing && !leadership.hasMerges;
  s.isSteady = isSteady && leadership.isShared;
  leadership.canCommitLocally =
    isSteady && leadership.isAlone && leadership.isQuiet && leadership.tips.aheadCount === 0;
}

/** Postpones this process's next election, to give another candidate time to win. */
export function waitForPrimary(s: PartitionState, now: number, patience = 1): void {
  s.awaitsDisks = false;
  s.attemptAt = now + patience * timing.attemptMs * (1 + s.options.random());
}

/**
 * Commits what enough owners hold, then continues the merges, owner changes and handover that
 * waited for it.
 */
export function lead(s: PartitionState, now: number): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined) return;
  const { owners } = copy;
  leadership.advance(now);
  // A change is committed: the next one can begin, and links to removed owners can go.
  if (owners !== copy.owners) s.isMoving = true;
  mergeForks(s, leadership, now);
  if (s.isMoving) moveOwners(s, now);
  if (s.departed.size > 0) dismiss(s);
  if (s.handover?.isUnderWay === true) stepHandover(s, now);
}

/**
 * Advances the merging of forks, the commits made without a majority (rule 17). It confirms
 * finished merges to their senders, and continues merging this primary's own fork.
 */
function mergeForks(s: PartitionState, leadership: Leadership, now: number): void {
  if (leadership.hasMerges) {
    for (const { to, commits } of leadership.takeMerged()) {
      if (to === s.self) onMerged(s, commits, now);
      else s.effects.send(to, { type: "merged", commits });
    }
  }
  if (s.degraded !== undefined && leadership.isCommitted) {
    s.endDegraded(now);
    s.isMoving = true; // Owner changes and handovers may resume.
  }
  if (s.forkAt > now) return;
  flushFork(s, now);
  leadership.advance(now);
}

/**
 * Makes the next change that moves the owner set towards the placement table, if there is one to
 * make (rule 13).
 */
export function moveOwners(s: PartitionState, now: number): void {
  const { leadership, copy, table } = s;
  const { peers, replicas = 0 } = s.options;
  if (leadership === undefined || copy === undefined) return;
  for (;;) {
    const degraded = s.degraded !== undefined;
    const plan = planOwners(leadership, copy, { peers, table, replicas, degraded });
    s.isMoving = plan.isMoving;
    const wanted = [...plan.wanted, ...voices(copy.owners, peers)];
    leadership.alignLinks(wanted);
    leadership.invite(wanted, now);
    if (plan.next === undefined || !mayChange(s, leadership, plan.next)) break;
    const before = copy.owners.processes;
    const owners = leadership.changeOwners(plan.next, now);
    for (const process of before) {
      if (!plan.next.includes(process)) s.departed.set(process, copy.position);
    }
    s.effects.emit({ type: "owners-changed", owners });
    s.handover?.noteOwners(now);
    leadership.advance(now);
  }
  stepHandover(s, now);
}

function mayChange(s: PartitionState, leadership: Leadership, next: readonly ProcessId[]): boolean {
  if (s.handover?.isAsked === true) return false;
  // Rule 28: after a crash, only a sole owner's successor can lead, so the copy on its disk must
  // name that owner.
  return next.length > 1 || s.options.journal === undefined || leadership.syncOwners();
}

/**
 * The processes that vote for dead owners because they have taken over their disks. The primary
 * replicates to them too, as a quorum may need those disks.
 */
function voices(owners: Owners, peers: Peers): readonly ProcessId[] {
  const found: ProcessId[] = [];
  for (const owner of everyOwner(owners)) {
    const voice = peers.provenDead(owner) ? voiceOf(owner, peers) : undefined;
    if (voice !== undefined) found.push(voice);
  }
  return found;
}

/** Lets removed owners drop their copies, once all current owners hold the same data (rule 14). */
function dismiss(s: PartitionState): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined || copy.owners.previous.length > 0) return;
  const { owners } = copy;
  for (const [process, position] of s.departed) {
    if (owners.processes.includes(process)) {
      s.departed.delete(process);
      continue;
    }
    // The process may be about to become an owner again.
    if (leadership.link(process) !== undefined) continue;
    if (owners.processes.every((owner) => leadership.ackedBy(owner) >= position)) {
      s.departed.delete(process);
      s.effects.send(process, { type: "removed", term: leadership.term, owners });
    }
  }
}

function stepHandover(s: PartitionState, now: number): void {
  if (s.degraded !== undefined && s.handover?.isUnderWay !== true) return;
  const { peers, flow } = s.options;
  s.handover?.step({ peers, flow, table: s.table }, s.effects, now);
}

/** Runs a primary's timeouts, and starts degraded service if its majority is lost. */
export function tickPrimary(s: PartitionState, now: number): void {
  const { leadership } = s;
  if (leadership === undefined) return;
  leadership.tick(now);
  s.watchMajority(now);
  if (!isAwaitingDisks(s)) s.beginDegraded(degradedAt(s, leadership), now);
  if (s.handover !== undefined && now >= s.handover.nextTickAt) stepHandover(s, now);
  lead(s, now);
}

/** When this primary begins degraded service, unless something changes (rule 15). */
function degradedAt({ cutOffSince }: PartitionState, { stuckSince }: Leadership): number {
  return Math.max(stuckSince, cutOffSince) + timing.takeoverWaitMs;
}

/**
 * Whether most owners are dead, so that the partition must wait for a quorum of their disks. It may
 * not serve without a majority meanwhile.
 */
function isAwaitingDisks(s: PartitionState): boolean {
  return s.copy !== undefined && s.disksDecide(s.copy.owners);
}

/** When the primary's next timeout is due; `Infinity` if there is none. */
export function primaryTickAt(s: PartitionState): number {
  const { leadership, handover } = s;
  if (leadership === undefined || handover === undefined) return Infinity;
  if (s.degraded === undefined) {
    const forkAt = leadership.awaitsDisks ? Infinity : degradedAt(s, leadership);
    return Math.min(leadership.nextTickAt, handover.nextTickAt, forkAt);
  }
  // A handover that has not begun waits for the end of degraded service, whenever it was due.
  return handover.isUnderWay
    ? Math.min(leadership.nextTickAt, handover.nextTickAt)
    : leadership.nextTickAt;
}

/** Handles a follower's report that its disk holds everything up to a position. */
export function onSynced(
  s: PartitionState,
  from: ProcessId,
  { term, position }: Extract<PartitionMessage, { type: "synced" }>,
  now: number,
): void {
  const { leadership } = s;
  if (leadership === undefined || !sameTerm(leadership.term, term)) return;
  leadership.synced(from, position);
  onDurable(s, now);
}

/**
 * Recomputes what is kept after an owner's disk has advanced, and confirms the answers that
 * waited for it.
 */
export function onDurable(s: PartitionState, now: number): void {
  const { leadership } = s;
  if (leadership === undefined) return;
  const isMore = leadership.noteDisks(now);
  if (!s.isSteady) lead(s, now);
  else if (isMore || leadership.awaitsDisks) leadership.advance(now);
}

/** Tells the followers what is kept, which the next primary needs to know if disks fail (rule 23). */
export function tellKept(s: PartitionState): void {
  const { leadership } = s;
  if (leadership?.hasDisks !== true) return;
  const { term, kept, committed } = leadership;
  const position = Math.min(kept, committed) - 1;
  if (position < 0) return;
  s.kept = { synced: term, position };
  for (const { process, acked } of leadership.links()) {
    if (acked >= 0) s.effects.send(process, { type: "kept", term, position });
  }
}

export function onNeed(
  s: PartitionState,
  from: ProcessId,
  { have }: Extract<PartitionMessage, { type: "need" }>,
  now: number,
): void {
  const link = s.leadership?.link(from);
  if (link !== undefined) s.leadership?.sendSnapshot(link, have, now);
}

/**
 * Answers `hello` as the primary: the sender is brought up to date, dismissed, or informed who
 * leads.
 */
export function welcome(
  s: PartitionState,
  from: ProcessId,
  { synced, position }: Standing,
  now: number,
): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined) return;
  const holdsCopy = synced !== undefined;
  if (holdsCopy) leadership.stands.set(from, { synced, position });
  moveOwners(s, now);
  const link = leadership.link(from);
  if (link === undefined) {
    if (holdsCopy && !everyOwner(copy.owners).includes(from)) s.departed.set(from, copy.position);
    s.hello(from);
    lead(s, now);
    return;
  }
  // A snapshot that is in flight is not sent twice; `tick` repeats it if no acknowledgement comes.
  if (!isInFlight(s, link, now)) leadership.sendSnapshotByAck(link, now);
}

/** Whether a full snapshot has just left for the follower, or pieces of any snapshot are leaving. */
function isInFlight(
  { options: { flow } }: PartitionState,
  link: FollowerLink,
  now: number,
): boolean {
  const isWhole = link.acked < 0 && link.before === undefined;
  if (isWhole && link.sent >= 0 && now - link.progressAt < timing.resyncMs) return true;
  if (link.acked === link.sent || flow?.isSending(link.process) !== true) return false;
  return now - flow.lastPieceAt() < timing.resyncMs;
}
