/**
 * Elections: who becomes a partition's primary when there is none, and when a process promises or
 * refuses to follow a candidate (rules 6–9, 11 and 12).
 */
import { assert } from "../../model/assert.ts";
import { nodeOf, type NodeId, type ProcessId } from "../../model/ids.ts";
import { compareTerms, epochOf, eraOf, nextEra, sameTerm, type Term } from "../../model/term.ts";
import type { Owners, PartitionMessage } from "../../wire/replication-messages.ts";
import { Election, type Offer } from "./election.ts";
import type { Copy } from "../copy/copy.ts";
import { canInstall } from "../copy/images.ts";
import { awaitDismissal, answersStale } from "../following.ts";
import { askPrimary } from "../forking.ts";
import {
  beginLeadership,
  endLeadership,
  lead,
  moveOwners,
  waitForPrimary,
} from "../primary/leading.ts";
import { leasesEndAt } from "../leases.ts";
import { stepDown, learnOwners, learnPrimary } from "./meeting.ts";
import { presentProcesses } from "../primary/owner-changes.ts";
import { diskFails, everyOwner, hasDisks, leadsFromMemory, voiceOf } from "../owner-sets.ts";
import type { PartitionState } from "../partition-state.ts";
import { limits, timing } from "../timing.ts";

type Message<T extends PartitionMessage["type"]> = Extract<PartitionMessage, { type: T }>;

/**
 * Answers a candidate's `prepare` by promising or refusing. A promise reports the copy's position
 * in the same step (rule 9).
 */
export function onPrepare(
  s: PartitionState,
  from: ProcessId,
  message: Message<"prepare">,
  now: number,
): void {
  const { term, handover, leap } = message;
  s.see(term);
  if ((s.copy === undefined && !leap) || compareTerms(term, s.promised) <= 0) {
    s.effects.send(from, { type: "stale", standing: s.standing() });
    return;
  }
  if (!handover && hasPrimary(s, from)) refuse(s, from, message);
  else if (!leap || !standsAbove(s, term)) promise(s, from, message, now);
}

function refuse(s: PartitionState, from: ProcessId, { term, leap }: Message<"prepare">): void {
  s.effects.send(from, { type: "refuse", term, standing: s.standing() });
  // This process may know the primary only by hearsay, so it asks whether it still leads. A leap
  // waits for all answers, so this refusal would block it even if the primary itself has promised.
  if (s.leadership === undefined && (leap || s.promised?.process !== s.primary)) s.hello(s.primary);
}

/**
 * Whether this process is a candidate for a term above `term`, in an election held after most
 * owners died (rule 28). It then refuses to promise `term`; otherwise two candidates could yield to
 * each other.
 */
function standsAbove({ election }: PartitionState, term: Term): boolean {
  return election?.leap === true && compareTerms(term, election.term) < 0;
}

function promise(
  s: PartitionState,
  from: ProcessId,
  { term, handover, leap }: Message<"prepare">,
  now: number,
): void {
  if (handover && s.leadership !== undefined) s.gaveAwayAt = now;
  endLeadership(s, now);
  s.election = undefined;
  s.promise(term);
  s.primary = "";
  waitForPrimary(s, now, leap ? patienceWith(s, term) : 1);
  const pledgedMs = Math.max(0, Math.ceil(s.pledgedUntil - now));
  const { synced, position, committed, owners } = s.copy ?? nothing;
  const told = { type: "promise", term, synced, position, committed, owners, pledgedMs } as const;
  const mark = leap ? writePromise(s, term) : undefined;
  if (mark === undefined) s.effects.send(from, told);
  else s.unsaid.push({ mark, to: from, message: told });
}

/**
 * The factor by which to lengthen the wait for the candidate of a leap, an election held after most
 * owners died (rule 28). It grows with each failed attempt; otherwise slow candidates would preempt
 * each other forever.
 */
function patienceWith({ copy }: PartitionState, leap: Term): number {
  const failed = Math.max(0, eraOf(leap) - eraOf(copy?.synced) - 1);
  return timing.leapPatience * Math.min(timing.attemptGrowthMax, 1.5 ** failed);
}

/** The empty position and owner set that a process without a copy reports in its promise. */
const nothing = {
  synced: undefined,
  position: 0,
  committed: 0,
  owners: { processes: [], position: 0, previous: [] },
} as const;

/**
 * Writes a promise to the journal, so that a restarted node cannot promise twice (rule 28).
 * @returns the journal mark to wait for
 */
function writePromise({ options: { journal } }: PartitionState, term: Term): number | undefined {
  journal?.write({ type: "promised", term });
  return journal?.mark();
}

/**
 * Sends the election promises that are durable now that the journal is on disk up to `mark`. If
 * this process is a candidate whose own promise is among them, resumes its election.
 */
export function tellPromises(s: PartitionState, mark: number, now: number): void {
  const { election } = s;
  if (s.unsaid.length > 0) {
    for (const said of s.unsaid) if (said.mark <= mark) s.effects.send(said.to, said.message);
    s.unsaid = s.unsaid.filter((said) => said.mark > mark);
  }
  const ownMark = election?.ownMark ?? 0;
  if (election !== undefined && ownMark > 0 && ownMark <= mark) {
    election.ownMark = 0;
    countPromises(s, now);
  }
}

/** Whether this process is a primary that can commit, or follows one that it reaches. */
function hasPrimary(s: PartitionState, asking: ProcessId): boolean {
  if (s.leadership !== undefined) return s.degraded === undefined;
  return s.primary !== "" && s.primary !== asking && s.options.peers.reachable(s.primary);
}

export function onPromise(
  s: PartitionState,
  from: ProcessId,
  message: Message<"promise">,
  now: number,
): void {
  if (s.election === undefined || !sameTerm(s.election.term, message.term)) return;
  s.election.promised(from, message, now);
  countPromises(s, now);
}

export function onRefuse(
  s: PartitionState,
  from: ProcessId,
  { term, standing }: Message<"refuse">,
  now: number,
): void {
  if (s.election !== undefined && sameTerm(s.election.term, term)) {
    if (!s.election.refused) refused(s, s.election, now);
    s.refusedBy = from;
    s.endDegraded(now);
  }
  learnOwners(s, standing, now);
  learnPrimary(s, from, standing);
  // A hello makes the primary send a snapshot, or tells it that this process has promised a higher
  // term than the one it leads.
  const { primary } = standing;
  if (primary !== "" && primary !== s.self && s.options.peers.reachable(primary)) s.hello(primary);
}

/**
 * Schedules the retry of a refused election, with jitter and backoff. It comes soon at first, as
 * the refusing owner may not have noticed the crash yet (rule 6).
 */
function refused(s: PartitionState, election: Election, now: number): void {
  election.refused = true;
  s.attempts--;
  s.refusals++;
  const delayMs = timing.refusedMs * 1.5 ** (s.refusals - 1);
  const mostMs = timing.attemptMs * timing.attemptGrowthMax;
  election.endsAt = now + Math.min(mostMs, delayMs) * (1 + s.options.random());
  s.refusedUntil = election.endsAt;
}

/** Handles `stale`: the sender has promised a term at least as high, or has no copy (rule 1). */
export function onStale(
  s: PartitionState,
  from: ProcessId,
  { standing }: Message<"stale">,
  now: number,
): void {
  s.see(standing.promised);
  if (s.leadership !== undefined && compareTerms(standing.promised, s.promised) > 0) {
    stepDown(s, standing, now);
  } else if (s.election !== undefined && compareTerms(standing.promised, s.election.term) >= 0) {
    s.election = undefined;
    waitForPrimary(s, now);
  }
  learnOwners(s, standing, now);
  learnPrimary(s, from, standing);
  if (s.election === undefined) return;
  s.election.knowsNothing(from);
  countPromises(s, now);
}

/**
 * Sends this copy to the candidate that it was promised to. The copy cannot have changed since the
 * promise.
 */
export function onFetch(
  s: PartitionState,
  from: ProcessId,
  { term, have }: Message<"fetch">,
): void {
  const { copy } = s;
  if (copy === undefined || !sameTerm(s.promised, term) || sameTerm(copy.synced, term)) {
    s.effects.send(from, { type: "stale", standing: s.standing() });
    return;
  }
  s.effects.send(from, { type: "copy", term, copy: copy.image(have, s.sliceKeys) });
}

/**
 * Handles the copy that this candidate fetched. It is installed only if it is still the best and
 * enough owners have promised (rule 7).
 */
export function onCopy(
  s: PartitionState,
  from: ProcessId,
  { term, copy: image }: Message<"copy">,
  now: number,
): void {
  const { election, copy } = s;
  if (election === undefined || copy === undefined || !sameTerm(election.term, term)) return;
  if (election.fetching !== from) return;
  election.fetching = undefined;
  const best = election.best(ownOffer(s, copy));
  const isWanted =
    best.process === from &&
    sameTerm(best.synced, image.synced) &&
    best.position === image.position;
  if (!canInstall(copy, image)) election.needsAll = true;
  else if (isWanted && mayLead(s, election, best, now)) {
    const touched: string[] = [];
    if (copy.install(image, touched, s.promised)) s.effects.emit({ type: "replaced" });
    else if (touched.length > 0) s.effects.emit({ type: "committed", entities: touched });
    takeOver(s, copy, election, now);
    return;
  }
  countPromises(s, now);
}

/** Starts an election because the primary has asked this process to take over (rule 11). */
export function onHandover(
  s: PartitionState,
  from: ProcessId,
  { term }: Message<"handover">,
  now: number,
): void {
  if (answersStale(s, from, term)) return;
  if (s.leadership !== undefined || s.copy === undefined || !s.isOwner || s.primary !== from)
    return;
  if (!sameTerm(s.promised, term) || !sameTerm(s.copy.synced, term)) return;
  startElection(s, true, now);
}

/**
 * Checks whether there is a primary. If not, this process becomes a candidate when its turn comes
 * (rule 6).
 */
export function watchPrimary(s: PartitionState, now: number): void {
  s.watchMajority(now);
  if (s.leadership !== undefined) return;
  const isVoice = s.copy !== undefined && !s.excluded && mayStand(s, s.copy);
  if (!isVoice) {
    s.election = undefined;
    s.attemptAt = Infinity;
    awaitDismissal(s, now);
    return;
  }
  s.askAt = Infinity;
  if (isLeaderless(s)) tryToLead(s, now);
  else {
    // Refusals count until this process follows again: the primary may be known by hearsay only.
    s.attemptAt = Infinity;
    if (s.degraded !== undefined && s.forkAt === Infinity) askPrimary(s, now);
    const { election } = s;
    if (election?.handover !== true || now >= election.endsAt) s.election = undefined;
  }
}

/**
 * Whether this process may be a candidate: it is an owner or, after most owners died, it has an
 * owner's disk.
 */
function mayStand(s: PartitionState, copy: Copy): boolean {
  if (s.isOwner) return true;
  return (s.needsLeap || s.disksDecide(copy.owners)) && s.speaksForOne(copy.owners.processes);
}

/**
 * Whether there is no primary and this process has a dead owner's disk, so that it may be the next
 * to lead.
 */
export function isHeir(s: PartitionState): boolean {
  const { copy } = s;
  if (copy === undefined || s.isOwner || s.excluded || !isLeaderless(s)) return false;
  return s.speaksForOne(copy.owners.processes);
}

/**
 * The nodes whose disks are unavailable after most owners died. Those disks may hold newer data, so
 * the partition cannot serve until one of the nodes returns or is declared lost.
 */
export function awaitedNodes(s: PartitionState): readonly NodeId[] {
  const { peers } = s.options;
  const isMissing = (owner: ProcessId): boolean => {
    const voice = voiceOf(owner, peers);
    if (voice === undefined) return peers.diskOf(owner).type !== "gone";
    return !peers.reachable(voice) || diskFails(voice, peers);
  };
  const owners = isHeir(s) ? (s.copy?.owners.processes ?? []) : [];
  return owners.filter(isMissing).map(nodeOf);
}

function tryToLead(s: PartitionState, now: number): void {
  const { election } = s;
  waitForImage(s);
  if (election === undefined) {
    waitForTurn(s, now);
    if (now >= s.attemptAt) startElection(s, false, now);
    return;
  }
  s.beginDegraded(degradedAt(s, election), now);
  if (now >= election.endsAt) startElection(s, false, now);
}

/**
 * Extends an election, or the wait for the candidate that this process promised, while an image is
 * moving. A new election would start the transfer again, so a large image might never arrive.
 */
function waitForImage(s: PartitionState): void {
  const stalledAt = (s.options.flow?.lastPieceAt() ?? -Infinity) + timing.resyncMs;
  const { election } = s;
  if (election?.fetching !== undefined) election.endsAt = Math.max(election.endsAt, stalledAt);
  else if (s.primary === "") s.attemptAt = Math.max(s.attemptAt, stalledAt);
}

function waitForTurn(s: PartitionState, now: number): void {
  // Another disk may have turned up.
  if (s.attemptAt < Infinity && !s.awaitsDisks) return;
  if (s.options.flow?.mayStand() === false) return;
  s.attemptAt = Math.min(s.attemptAt, now + turnDelay(s));
  if (s.refusals > 0) s.attemptAt = Math.max(s.attemptAt, s.refusedUntil);
}

/**
 * When `watchPrimary` must next run, to start or retry an election or to begin degraded service.
 */
export function watchAt(s: PartitionState): number {
  const { election } = s;
  if (election === undefined) return s.attemptAt;
  return Math.min(election.endsAt, election.leadsAt, degradedAt(s, election));
}

/** When this candidate begins degraded service, unless something changes (rule 15). */
function degradedAt(s: PartitionState, election: Election): number {
  if (s.degraded !== undefined || election.refused || election.handover || election.leap)
    return Infinity;
  return Math.max(election.startedAt, s.cutOffSince) + timing.takeoverWaitMs;
}

/**
 * Recounts the promises of a running election, as an owner may have been proven dead since they
 * came, or their pledges may have ended.
 */
export function reconsider(s: PartitionState, now: number): void {
  if (s.election !== undefined) countPromises(s, now);
}

function isLeaderless(s: PartitionState): boolean {
  const { peers } = s.options;
  return s.primary === "" || peers.lost(s.primary) || peers.provenDead(s.primary);
}

/**
 * How many milliseconds this process waits before starting an election. Each reachable owner before
 * it in table order gets time to go first.
 */
function turnDelay(s: PartitionState): number {
  const { peers, random } = s.options;
  const rank = (process: ProcessId): number => {
    const at = s.table.indexOf(nodeOf(process));
    return at < 0 ? s.table.length : at;
  };
  const own = rank(s.self);
  const comesFirst = (process: ProcessId): boolean =>
    (rank(process) - own || (process < s.self ? -1 : 1)) < 0;
  const others = (s.copy?.owners.processes ?? [])
    .map((owner) => voiceOf(owner, peers) ?? owner)
    .filter((process) => process !== s.self && process !== s.primary);
  const present = others.filter((process) => peers.reachable(process));
  const before = present.filter(
    (process) => comesFirst(process) && !peers.isLeaving(nodeOf(process)),
  ).length;
  // A process that is still proven dead here has no successor: its disk is lost or given up.
  const mayCome = others.filter((process) => !peers.provenDead(process));
  s.awaitsDisks = present.length < mayCome.length && !s.isOwner;
  const waitMs = s.awaitsDisks ? timing.missingDisksMs : 0;
  return before === 0 ? waitMs : waitMs + timing.rankDelayMs * (before + random() * 0.5);
}

/**
 * Starts an election for a term above the highest seen, without raising this process's promised
 * term.
 */
function startElection(s: PartitionState, handover: boolean, now: number): void {
  const { copy } = s;
  if (copy === undefined) return;
  // Such a term was seen without a copy, or in another cluster.
  if (epochOf({ number: s.highest }) > epochOf(copy.synced)) s.highest = s.promised!.number;
  // After a failed leap, only another leap can get above its term.
  const isLate = eraOf({ number: s.highest, process: "" }) > eraOf(copy.synced);
  const leap = isLate || s.needsLeap || s.disksDecide(copy.owners);
  const { peers } = s.options;
  // Rule 30: with a failing disk this process could not win, and would take promises from those
  // that can.
  if (leap && diskFails(s.self, peers) && !leadsFromMemory(copy.owners, s.self, peers)) {
    s.election = undefined;
    waitForPrimary(s, now);
    return;
  }
  s.highest = leap ? nextEra(s.highest) : s.highest + 1;
  s.attempts++;
  const patience = leap ? timing.leapPatience : 1;
  const growth = patience * Math.min(timing.attemptGrowthMax, 1.5 ** (s.attempts - 1));
  const lastsMs = timing.attemptMs * growth * (1 + s.options.random());
  const term = { number: s.highest, process: s.self };
  assert(epochOf(term) === epochOf(copy.synced), "rule 35: no election leaves its epoch");
  s.election = new Election(term, { handover, leap }, now, now + lastsMs);
  s.attemptAt = Infinity;
  countPromises(s, now);
}

/**
 * Requests promises from owners that were not asked yet, and becomes primary once enough have
 * promised (rules 7 and 8).
 */
function countPromises(s: PartitionState, now: number): void {
  const { election, copy } = s;
  if (election === undefined || copy === undefined) return;
  election.leadsAt = Infinity;
  const best = election.best(ownOffer(s, copy));
  const { leap } = election;
  askOwners(s, election, [best.owners, copy.owners]);
  if (!s.speaksForOne(best.owners.processes)) {
    s.excluded = true;
    s.election = undefined;
    s.endDegraded(now);
    return;
  }
  const isLater = eraOf(election.term) > eraOf(best.synced);
  if (leap ? !isLater : isLater || s.disksDecide(best.owners)) {
    s.see(best.synced);
    s.needsLeap = true;
    s.election = undefined;
    s.attemptAt = now;
    return;
  }
  if (!mayLead(s, election, best, now)) return;
  if (best.process === s.self) {
    takeOver(s, copy, election, now);
  } else if (election.fetching !== best.process) {
    election.fetching = best.process;
    const have = election.needsAll ? undefined : copy.at;
    s.effects.send(best.process, { type: "fetch", term: election.term, have });
  }
}

/** Sends `prepare` to the members of these owner sets that have not been asked yet. */
function askOwners(s: PartitionState, election: Election, sets: readonly Owners[]): void {
  for (const owners of sets) {
    for (const owner of everyOwner(owners)) {
      const process = election.leap ? voiceOf(owner, s.options.peers) : owner;
      if (process !== undefined) ask(s, election, process);
    }
  }
}

function mayLead(s: PartitionState, election: Election, best: Offer, now: number): boolean {
  const { term, leap, ownMark } = election;
  const hasPromised = ownMark !== undefined;
  if (compareTerms(term, s.promised) <= 0 && !hasPromised) return false;
  if (!election.isComplete(best.owners, undefined)) {
    if (!election.isComplete(best.owners, s.options.peers)) return false;
    if (!askWitnesses(s, election, best.owners)) return false;
  }
  const leadsAt = leasesEndAt(s, election, best);
  if (now < leadsAt) {
    election.leadsAt = leadsAt;
    election.endsAt = Math.max(election.endsAt, leadsAt + timing.attemptMs);
    return false;
  }
  if (!leap || s.options.journal === undefined) return true;
  if (leadsFromMemory(best.owners, s.self, s.options.peers)) return true;
  if (hasPromised) return ownMark === 0;
  // The candidate's own promise comes last, so that until then it can follow a quicker candidate.
  s.promise(term);
  election.ownMark = writePromise(s, term);
  return false;
}

function ask(s: PartitionState, election: Election, process: ProcessId): void {
  if (!election.ask(process)) return;
  const { term, handover, leap } = election;
  s.effects.send(process, { type: "prepare", term, handover, leap, genesis: s.genesis });
}

/**
 * Extends an election to every reachable process on a node named by the owner sets or the placement
 * table. This guards a majority that counts dead owners (rule 8): its few live voters may not know
 * that this candidate was removed while unreachable, and that another process leads.
 * @returns whether all reachable processes have answered
 */
function askWitnesses(s: PartitionState, election: Election, owners: Owners): boolean {
  const nodes = new Set([...everyOwner(owners).map(nodeOf), ...s.table]);
  let isAnswered = true;
  for (const process of presentProcesses([...nodes], s.self, s.options.peers)) {
    ask(s, election, process);
    // Rule 30: a process with a failing disk cannot promise in a leap.
    if (election.leap && diskFails(process, s.options.peers)) continue;
    isAnswered &&= election.hasAnswerOf(process);
  }
  return isAnswered;
}

function ownOffer(s: PartitionState, copy: Copy): Offer {
  return { process: s.self, synced: copy.synced, position: copy.position, owners: copy.owners };
}

/**
 * Makes this process the primary after it won the election. Its copy becomes the new term's
 * snapshot (rule 7).
 */
function takeOver(s: PartitionState, copy: Copy, election: Election, now: number): void {
  const { owners, at: before } = copy;
  const giver = election.handover ? before.synced.process : undefined;
  const previous = owners.previous.map((set) => ({ ...set, position: 0 }));
  let { processes } = owners;
  if (previous.length < limits.previousOwners) {
    processes = heirs(s, election, processes);
    if (processes !== owners.processes) {
      const isKept = hasDisks(owners.processes, s.options.peers);
      previous.push({ processes: owners.processes, position: 0, hasDisks: isKept });
    }
  }
  copy.inherit(election.term, { processes, position: 0, previous });
  const begun = beginLeadership(s, copy, now, giver);
  for (const link of begun.links()) {
    link.before = election.standsAt(link.process) ?? before;
    begun.sendSnapshotByAck(link, now);
  }
  s.effects.emit({ type: "owners-changed", owners: copy.owners });
  lead(s, now);
  moveOwners(s, now);
}

/**
 * The owner set of the new term. If no owner uses a disk, owners that are proven dead are dropped.
 * Otherwise they stay in the set (rule 26). In an election held after most owners died, however,
 * each dead owner is replaced by the process that now has its disk, provided that process has
 * promised.
 */
function heirs(
  { options: { peers } }: PartitionState,
  election: Election,
  owners: readonly ProcessId[],
): readonly ProcessId[] {
  if (!owners.some((owner) => peers.provenDead(owner))) return owners;
  if (!hasDisks(owners, peers)) return owners.filter((owner) => !peers.provenDead(owner));
  if (!election.leap) return owners;
  const seated = owners.map((owner) => {
    const voice = voiceOf(owner, peers);
    return voice !== undefined && election.hasPromised(voice) ? voice : owner;
  });
  return seated.some((owner, index) => owner !== owners[index]) ? [...new Set(seated)] : owners;
}
