/**
 * How a follower applies its primary's snapshots and deltas, and how a removed owner waits for
 * permission to drop its copy (rules 1–3 and 14 in `README.md`).
 */
import { assert } from "../model/assert.ts";
import { compareTerms, sameTerm, type Term } from "../model/term.ts";
import type { ProcessId } from "../model/ids.ts";
import type { LogPosition } from "../model/log-position.ts";
import type { CopyImage, PartitionMessage, StreamPosition } from "../wire/replication-messages.ts";
import { commitIn } from "../wire/record.ts";
import { differenceOf } from "./copy/tail-check.ts";
import { Copy } from "./copy/copy.ts";
import { basisFor, canInstall } from "./copy/images.ts";
import type { Divergence } from "./effect.ts";
import { flushFork } from "./forking.ts";
import { endLeadership } from "./primary/leading.ts";
import { presentProcesses } from "./primary/owner-changes.ts";
import { twoAreEnough } from "./owner-sets.ts";
import type { PartitionState } from "./partition-state.ts";
import { limits, timing } from "./timing.ts";

type Message<T extends PartitionMessage["type"]> = Extract<PartitionMessage, { type: T }>;

/**
 * Replies `stale` and returns true if a message's term is below the promised one (rule 1). This
 * must cover digests and handover requests too, as the primary of an idle partition sends nothing
 * else.
 */
export function answersStale(s: PartitionState, from: ProcessId, term: Term): boolean {
  if (compareTerms(term, s.promised) >= 0) return false;
  s.effects.send(from, { type: "stale", standing: s.standing() });
  return true;
}

/** Handles a primary's snapshot, which replaces this process's copy (rule 2). */
export function onSnapshot(
  s: PartitionState,
  from: ProcessId,
  { term, copy: image }: Message<"snapshot">,
  now: number,
): void {
  s.see(term);
  if (answersStale(s, from, term)) return;
  if (compareTerms(term, s.promised) > 0) endLeadership(s, now);
  else if (s.leadership !== undefined) return;
  s.promise(term);
  s.genesis = image.genesis;
  follow(s, from, now);
  const { copy } = s;
  const goesOn = copy !== undefined && sameTerm(copy.synced, term);
  if (goesOn && image.position < copy.position) {
    s.effects.send(from, { type: "ack", term, position: copy.position });
    return;
  }
  if (!canInstall(copy, image)) {
    s.needAt = -Infinity;
    need(s, from, { term, have: copy && basisFor(copy, image) }, now);
    return;
  }
  install(s, image);
  s.effects.send(from, { type: "ack", term, position: image.position });
  if (s.fork !== undefined && !goesOn) flushFork(s, now);
}

function install(s: PartitionState, image: CopyImage): void {
  assert(s.leadership === undefined, "rule 2: no snapshot replaces the copy of a primary");
  const touched: string[] = [];
  let replaced = true;
  let { copy } = s;
  if (copy === undefined) copy = s.adopt(Copy.fromImage(s.options.entities, image));
  else replaced = copy.install(image, touched);
  s.disk.ask(copy.at);
  s.excluded = false;
  s.remembered = undefined;
  s.dropAt = Infinity;
  s.needAt = -Infinity;
  s.infers = twoAreEnough(copy.owners, s.self, copy.synced.process);
  if (s.infers) copy.advance(copy.position + 1, touched);
  if (replaced) s.effects.emit({ type: "replaced" });
  else if (touched.length > 0) s.effects.emit({ type: "committed", entities: touched });
  s.effects.emit({ type: "owners-changed", owners: copy.owners });
}

/** Handles a primary's delta, which extends this process's copy by one position (rule 3). */
export function onDelta(
  s: PartitionState,
  from: ProcessId,
  message: Message<"delta">,
  now: number,
): void {
  const { term, position } = message;
  s.see(term);
  if (answersStale(s, from, term)) return;
  const { copy } = s;
  // A delta never raises the promised term: the snapshot does, because it also names the genesis.
  const fits = sameTerm(s.promised, term) && copy !== undefined && sameTerm(copy.synced, term);
  if (!fits || position > copy.position + 1) {
    need(s, from, { term, have: copy?.at }, now);
    return;
  }
  if (s.leadership !== undefined) return;
  follow(s, from, now);
  if (position === copy.position + 1) extend(s, copy, message, now);
  if (message.sync) s.disk.ask(copy.at);
  s.effects.send(from, { type: "ack", term, position: copy.position });
}

/**
 * Recomputes whether a non-primary may use the fast path (`isSteady`). To do so, it must follow a
 * primary and hold nothing uncommitted.
 */
export function noteFollowing(s: PartitionState): void {
  const { copy, primary } = s;
  s.isSteady =
    copy !== undefined &&
    copy.isFullyCommitted &&
    s.infers &&
    s.role === "follower" &&
    sameTerm(s.promised, copy.synced) &&
    copy.synced.process === primary &&
    s.attemptAt === Infinity &&
    s.refusals === 0 &&
    s.degraded === undefined;
}

function extend(
  s: PartitionState,
  copy: Copy,
  { term, position, committed, commit, record, notes, owners, watermark }: Message<"delta">,
  now: number,
): void {
  const hasCommit = commit !== undefined || record !== undefined;
  if (hasCommit && !catchUpWithTail(s, now)) return;
  if (hasCommit) copy.append(commit ?? commitIn(record!), record, notes);
  else if (owners !== undefined) {
    copy.appendOwners(owners);
    s.infers = twoAreEnough(copy.owners, s.self, term.process);
    s.excluded = false;
    if (s.isOwner) s.dropAt = Infinity;
    s.effects.emit({ type: "owners-changed", owners: copy.owners });
  } else if (watermark !== undefined) copy.appendWatermark(watermark);
  else copy.appendBarrier(notes);
  learnCommitted(s, s.infers ? position + 1 : committed, now);
}

/** Handles `images`, which replace the first records of the tail (rule 38). */
export function onImages(s: PartitionState, message: Message<"images">, now: number): void {
  const { copy, options } = s;
  if (s.leadership !== undefined || copy === undefined || !sameTerm(copy.synced, message.term))
    return;
  if (!copy.mayTake(message)) return void catchUpWithTail(s, now, message.position);
  const { shipmentsPerCheck = limits.shipmentsPerCheck, partition, entities } = options;
  const isChecked = (s.shipmentCount++ + partition) % shipmentsPerCheck === 0;
  const error = isChecked ? differenceOf(copy, message, entities) : undefined;
  copy.take(message);
  if (error === undefined) return;
  const { term, position } = message;
  replaceCopy(s, term.process, { type: "diverged", primary: term.process, position, error }, now);
}

/** Applies the tail. If a record cannot be applied, this asks for a new copy and returns false. */
export function catchUpWithTail(s: PartitionState, now: number, upTo = Infinity): boolean {
  const copy = s.copy!;
  try {
    copy.applyTailUpTo(upTo);
    return true;
  } catch (error) {
    const { process: primary } = copy.synced;
    replaceCopy(s, primary, { type: "diverged", primary, position: copy.position, error }, now);
    return false;
  }
}

export function onCommitted(
  s: PartitionState,
  { term, committed }: Message<"committed">,
  now: number,
): void {
  if (s.leadership !== undefined || s.copy === undefined || !sameTerm(s.copy.synced, term)) return;
  learnCommitted(s, Math.min(committed, s.copy.position + 1), now);
}

/** Handles `sets-dropped`: the replaced owner sets no longer count in quorums (rule 27). */
export function onSetsDropped(
  s: PartitionState,
  { term, position }: Message<"sets-dropped">,
  now: number,
): void {
  const { copy } = s;
  if (s.leadership !== undefined || copy === undefined || !sameTerm(copy.synced, term)) return;
  copy.dropSets(position);
  s.infers = twoAreEnough(copy.owners, s.self, term.process);
  if (s.infers) learnCommitted(s, copy.position + 1, now);
}

export function onKept(s: PartitionState, { term, position }: Message<"kept">): void {
  const { copy } = s;
  if (copy === undefined || !sameTerm(copy.synced, term)) return;
  s.kept = { synced: term, position: Math.min(position, copy.position) };
}

/** Reports to the primary how much of its stream is known to be on this follower's disk. */
export function tellSynced(s: PartitionState): void {
  const { holds } = s.disk;
  if (holds === undefined || s.leadership !== undefined || !sameTerm(holds.synced, s.promised))
    return;
  const { synced: term, position } = holds;
  s.effects.send(term.process, { type: "synced", term, position });
}

/**
 * Handles `removed`, which says that all current owners hold this former owner's data. Schedules
 * the local copy to be dropped (rule 14).
 */
export function onRemoved(
  s: PartitionState,
  from: ProcessId,
  { term, owners }: Message<"removed">,
  now: number,
): void {
  if (s.leadership !== undefined || s.copy === undefined) return;
  if (compareTerms(term, s.copy.synced) < 0 || owners.processes.includes(s.self)) return;
  s.excluded = true;
  s.election = undefined;
  s.attemptAt = Infinity;
  s.endDegraded(now);
  s.primary = from;
  s.remembered = { synced: term, owners: owners.processes };
  s.dropAt = Math.min(s.dropAt, now + timing.retentionMs);
}

/**
 * Makes a removed owner ask who leads, at growing intervals, until a primary lets it drop its copy
 * (rule 14). It has to ask because the primary that removed it may have died or handed over, and no
 * other process knows that it is waiting.
 */
export function awaitDismissal(s: PartitionState, now: number): void {
  if (!s.isNeeded) {
    s.askAt = Infinity;
    s.asked = 0;
  } else if (s.askAt === Infinity || now >= s.askAt) {
    if (now >= s.askAt) {
      askWhoLeads(s);
      s.asked++;
    }
    s.askAt = now + timing.dismissalMs * Math.min(2 ** s.asked, timing.resyncGrowthMax);
  }
}

/**
 * Asks who the primary is if this copy has received nothing from it since the last check: this
 * process may have missed its removal as an owner (rule 14).
 */
export function askWhetherFollowing(s: PartitionState): void {
  const silent = !s.isFollowing;
  s.isFollowing = false;
  if (!silent || s.leadership !== undefined || s.copy === undefined || s.dropAt < Infinity) return;
  askWhoLeads(s);
}

/**
 * Requests a position that a caller has seen and this follower lacks, from the primary of that
 * term. Callers are not trusted, so this sends at most one request per `timing.resyncMs`, and only
 * to reachable processes.
 */
export function catchUp(s: PartitionState, { term, position }: LogPosition, now: number): void {
  const { copy, role } = s;
  if (role !== "follower" || copy === undefined || now < s.catchUpAt) return;
  const order = compareTerms(copy.synced, term);
  if (order > 0 || (order === 0 && copy.position >= position)) return;
  s.catchUpAt = now + timing.resyncMs;
  if (s.options.peers.reachable(term.process)) s.hello(term.process);
  else askWhoLeads(s);
}

function askWhoLeads(s: PartitionState): void {
  const { peers } = s.options;
  if (s.primary !== "" && peers.reachable(s.primary)) s.hello(s.primary);
  else for (const process of presentProcesses(s.table, s.self, peers)) s.hello(process);
}

/**
 * Drops a removed owner's copy after its retention time. Only the term and the owners are
 * remembered (rule 14).
 */
export function dropCopy(s: PartitionState): void {
  s.dropAt = Infinity;
  if (s.isOwner) return;
  s.rebaseFork(true);
  s.drop();
  s.infers = false;
  s.effects.emit({ type: "replaced" });
}

export function learnCommitted(s: PartitionState, count: number, now: number): void {
  const { copy } = s;
  if (copy === undefined || count <= copy.committed) return;
  const touched: string[] = [];
  const { owners } = copy;
  try {
    copy.advance(count, touched);
    if (owners !== copy.owners) {
      s.infers = twoAreEnough(copy.owners, s.self, copy.synced.process);
      if (s.infers) copy.advance(copy.position + 1, touched);
    }
  } catch (error) {
    // A commit that cannot be applied here stays in the log, as a later primary may need it.
    replaceCopy(
      s,
      s.primary,
      { type: "diverged", primary: s.primary, position: count - 1, error },
      now,
    );
    return;
  }
  if (touched.length > 0) s.effects.emit({ type: "committed", entities: touched });
}

/** Reports that this copy has diverged, and requests a full snapshot. */
export function replaceCopy(
  s: PartitionState,
  from: ProcessId,
  why: Divergence,
  now: number,
): void {
  if (s.copy === undefined || now < s.needAt) return;
  s.effects.emit(why);
  need(s, from, { term: s.copy.synced, have: undefined }, now);
}

/** Starts or continues following `primary`, which ends any election and degraded service here. */
function follow(s: PartitionState, primary: ProcessId, now: number): void {
  s.primary = primary;
  s.isFollowing = true;
  s.election = undefined;
  s.attemptAt = Infinity;
  s.attempts = 0;
  s.refusals = 0;
  s.needsLeap = false;
  s.endDegraded(now);
}

/**
 * Requests a snapshot from the primary. Rate-limited, so that deltas already in flight do not each
 * cause a request.
 */
function need(
  s: PartitionState,
  from: ProcessId,
  wish: { readonly term: Term; readonly have: StreamPosition | undefined },
  now: number,
): void {
  if (now < s.needAt) return;
  s.needAt = now + timing.resyncMs;
  s.effects.send(from, { type: "need", ...wish });
}
