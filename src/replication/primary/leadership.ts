/**
 * A primary's leadership of one partition, from the completion of rule 7 until a higher term: who
 * follows, how far each has got, what waits for them. Each term that is won makes a new object, so
 * its identity tells whether the same term still lasts.
 */
import { majority } from "../../model/acks.ts";
import type { EntityName, ProcessId, WriterId } from "../../model/ids.ts";
import { noEffects } from "../../model/effect-list.ts";
import { sameTerm, type Term } from "../../model/term.ts";
import type {
  Commit,
  Watermark,
  Owners,
  PartitionMessage,
  PreviousOwners,
  StreamPosition,
} from "../../wire/replication-messages.ts";
import { deltaBytesOf } from "../../wire/transaction.ts";
import type { Copy } from "../copy/copy.ts";
import type { DiskState } from "../../wire/messages.ts";
import { FollowerLink } from "./follower-link.ts";
import type { CommitId } from "../copy/fork.ts";
import type { OwnDisk } from "../copy/journal.ts";
import type { Flow } from "../options.ts";
import type { Outlet } from "../outlet.ts";
import {
  agrees,
  disksAgree,
  disksDecide,
  everyOwner,
  hasDisks,
  hasMajority,
  leadsFromMemory,
  twoAreEnough,
  voiceOf,
} from "../owner-sets.ts";
import type { Peers } from "../peers.ts";
import type { AnyEntity, EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import type { Service, Slot } from "../copy/slot.ts";
import { limits, timing } from "../timing.ts";
import { Tips } from "../copy/tips.ts";
import { Waiters, type Progress, type Waiter } from "./waiters.ts";

interface Merge {
  readonly to: ProcessId;
  readonly commits: readonly CommitId[];
  readonly position: number;
}

export interface LeadershipOptions<E extends ReplicatedEntity<E>> {
  readonly term: Term;
  readonly writer: WriterId;
  readonly copy: Copy<E>;
  readonly peers: Peers;
  readonly outlet: Outlet;
  readonly entities: EntityFactory<E>;
  readonly flow: Flow | undefined;
  readonly disk: OwnDisk;
}

export class Leadership<E extends ReplicatedEntity<E> = AnyEntity> implements Progress, Service<E> {
  readonly term: Term;
  readonly writer: WriterId;
  /** Calls may run on its state now; kept by the replica, after every event. */
  isServing = false;
  /**
   * There is one owner, and nothing waits or moves: then a commit is committed at once and has no
   * other effect. Kept by the replica after every event; such commits preserve it.
   */
  canCommitLocally = false;
  /** Before it no call runs; kept likewise. */
  watermark: number;
  /** Disks decide, so that no degraded service is due; kept likewise. */
  awaitsDisks = false;
  /** The highest number of `writer` that was used on entities which have been reaped since. */
  usedUp = 0;
  readonly waiters = new Waiters();
  /** Where the copies of processes stood that came with one. */
  readonly stands = new Map<ProcessId, StreamPosition>();
  readonly tips: Tips<E>;
  readonly #copy: Copy<E>;
  readonly #peers: Peers;
  readonly #outlet: Outlet;
  readonly #flow: Flow | undefined;
  readonly #disk: OwnDisk;
  /** So few that a search is faster than a map. */
  #links: readonly FollowerLink[] = [];
  /** The links of the owners other than this process, for the count of acknowledgements. */
  #ownerLinks: readonly FollowerLink[] = [];
  #merges: Merge[] = [];
  /** Since when nothing more was committed; `Infinity` while nothing is uncommitted. */
  stuckSince = Infinity;
  /** When more was last committed, or on enough disks. */
  committedAt = -Infinity;
  durableAt = -Infinity;
  /** When to tell followers what is committed, if they cannot conclude it themselves. */
  tellAt = Infinity;
  #told = 0;
  /** Every follower can conclude by itself what is committed. */
  #followersKnow = true;
  /** The last barrier: a position that was taken for reads alone. */
  #barrier = -1;
  /** Positions below it are on enough disks (rule 23), as far as somebody has asked. */
  durable = 0;
  /** Dead owners keep their seat (rule 26), so that the living ones alone may be no majority. */
  #hasDeadSeats = false;
  /** Commits wait for disks, or replaced owner sets do. */
  #needsDisks = false;
  #setsDroppedUpTo: number | undefined;
  readonly #beganInMemory: boolean;
  /** When acknowledgements must be looked at again. */
  resyncAt = Infinity;

  constructor({ term, writer, copy, peers, outlet, entities, flow, disk }: LeadershipOptions<E>) {
    this.term = term;
    this.writer = writer;
    this.watermark = copy.calls.time;
    this.#copy = copy;
    this.#peers = peers;
    this.#outlet = outlet;
    this.#flow = flow;
    this.#disk = disk;
    this.tips = new Tips(entities, copy);
    this.#beganInMemory = leadsFromMemory(copy.owners, this.term.process, peers);
    if (this.#beganInMemory) disk.ask(copy.at);
  }

  /** Owners that are not proven dead. */
  livingCount = 1;
  /** Whether a majority of the owners writes down what it holds. */
  diskState: DiskState = "none";
  get committed(): number {
    return this.#copy.committed;
  }
  /** Nothing waits: no answer, no merge, no uncommitted position. */
  get isQuiet(): boolean {
    return this.waiters.size === 0 && this.#merges.length === 0 && this.isCommitted;
  }
  get isCommitted(): boolean {
    return this.#copy.committed > this.#copy.position;
  }
  /** No other owner, and nobody follows. */
  get isAlone(): boolean {
    const { processes, previous } = this.#copy.owners;
    return this.#links.length === 0 && processes.length === 1 && previous.length === 0;
  }
  /** There are other owners, and no change of their set is open. */
  get isShared(): boolean {
    const { processes, previous } = this.#copy.owners;
    return processes.length > 1 && previous.length === 0;
  }
  /** The log is full: no more commits until some of it is committed. */
  get isFull(): boolean {
    return this.#copy.logLength >= limits.logEntries;
  }
  links(): readonly FollowerLink[] {
    return this.#links;
  }
  link(process: ProcessId): FollowerLink | undefined {
    return this.#links.find((link) => link.process === process);
  }
  /** Highest position it acknowledged in this term; this process has them all. */
  ackedBy(process: ProcessId): number {
    if (process === this.term.process) return this.#copy.position;
    return this.link(process)?.acked ?? -1;
  }

  copiesAt(position: number): number {
    let copies = 1;
    for (const link of this.#ownerLinks) if (link.acked >= position) copies++;
    return copies;
  }

  #findDiskState(): DiskState {
    const { processes } = this.#copy.owners;
    if (!hasMajority(processes, (process) => this.#peers.keepsDisk(process))) return "none";
    return hasMajority(processes, (process) => this.#peers.writesDisk(process)) ? "works" : "fails";
  }

  /** What is held of this entity is on enough disks. */
  isDurable({ touchedIn, touchedAt }: Slot<E>): boolean {
    return (sameTerm(touchedIn, this.term) ? touchedAt : 0) < this.durable;
  }

  /** Whether its own disk holds the present owner set; if not, it asks to hear when it does. */
  syncOwners(): boolean {
    if (this.#ownPosition >= this.#copy.owners.position) return true;
    this.#disk.ask(this.#copy.at);
    return false;
  }

  /** Up to where this process's own disk holds this term. */
  get #ownPosition(): number {
    const { holds } = this.#disk;
    return holds !== undefined && sameTerm(holds.synced, this.term) ? holds.position : -1;
  }

  /** Rule 30: a crash would leave no trace of this term, so no other process may get a copy of it. */
  get #isInMemory(): boolean {
    return this.#beganInMemory && this.#ownPosition < 0;
  }

  /**
   * The link to a follower, made if there is none; `before`: where its copy stands, as far as
   * known.
   */
  follow(process: ProcessId, before = this.stands.get(process)): FollowerLink {
    let link = this.link(process);
    if (link === undefined) {
      link = new FollowerLink(process, before);
      this.#links = this.#links.concat(link);
    }
    return link;
  }

  /**
   * Keeps a link to every owner of the present sets, and drops those to processes that are neither
   * owners nor `wanted`.
   */
  alignLinks(wanted: readonly ProcessId[] = this.#links.map(({ process }) => process)): void {
    const self = this.term.process;
    const owners = this.#copy.owners;
    const everyone = everyOwner(owners);
    for (const process of everyone) if (process !== self) this.follow(process);
    this.#links = this.#links.filter(
      ({ process }) => everyone.includes(process) || wanted.includes(process),
    );
    const { processes, previous } = owners;
    const dead = processes.filter((process) => this.#peers.provenDead(process)).length;
    this.livingCount = processes.length - dead;
    this.#hasDeadSeats = dead > 0;
    this.diskState = this.#findDiskState();
    const needed = previous.some((set) => set.hasDisks) || disksDecide(processes, this.#peers);
    if (needed && !this.#needsDisks) this.#disk.ask(this.#copy.at);
    this.#needsDisks = needed;
    const others = processes.filter((process) => process !== self);
    this.#ownerLinks = others.map((process) => this.follow(process));
    this.#followersKnow = others.every((process) => twoAreEnough(owners, process, self));
  }

  /** Sends full snapshots to those who do not follow yet. */
  invite(wanted: readonly ProcessId[], now: number): void {
    if (this.#isInMemory) return;
    for (const process of wanted) {
      if (process === this.term.process || this.link(process) !== undefined) continue;
      if (this.#flow?.mayInvite(process, !this.stands.has(process)) === false) continue;
      this.sendSnapshotByAck(this.follow(process), now);
    }
  }

  /** Rule 2: sends a snapshot that brings a copy at `have` up to date. */
  sendSnapshot(link: FollowerLink, have: StreamPosition | undefined, now: number): void {
    const copy = this.#copy.image(have);
    this.#outlet.send(link.process, { type: "snapshot", term: this.term, copy });
    link.sentSnapshot(copy.position, now);
    this.watchAcks(now);
  }

  /**
   * A snapshot on top of what the follower has acknowledged, or of where it stood before this term.
   */
  sendSnapshotByAck(link: FollowerLink, now: number): void {
    const { acked, before } = link;
    this.sendSnapshot(link, acked < 0 ? before : { synced: this.term, position: acked }, now);
  }

  /** Rule 4: gives a commit the next position. @param sync its answer waits for disks */
  commit(commit: Commit, now: number, sync = false): void {
    if (commit.parts !== undefined) return this.#transact(commit, commit.parts, now, sync);
    if (this.isAlone && this.isCommitted) {
      this.tips.unite(commit.entity);
      this.#copy.appendCommitted(commit);
      if (sync) this.#disk.ask(this.#copy.at);
      this.#outlet.emit({ type: "committed", entities: [commit.entity] });
      return;
    }
    // First what may throw: only what can be applied takes a position.
    const slot = this.#copy.place(commit.entity);
    this.tips.apply(commit, slot);
    this.#copy.append(commit, slot);
    this.#stream({ commit, sync }, commit.delta.byteLength, now);
  }

  /** Rule 32: all parts take one position. */
  #transact(commit: Commit, parts: readonly Commit[], now: number, sync: boolean): void {
    const copy = this.#copy;
    if (!this.isAlone || !this.isCommitted) {
      for (const part of parts) this.tips.apply(part, copy.place(part.entity));
      copy.append(commit);
      this.#stream({ commit, sync }, deltaBytesOf(commit), now);
      return;
    }
    for (const { entity } of parts) this.tips.unite(entity);
    const entities: EntityName[] = [];
    copy.append(commit);
    copy.advance(copy.position + 1, entities);
    if (sync) this.#disk.ask(copy.at);
    this.#outlet.emit({ type: "committed", entities });
  }

  /** Rule 4 while `canCommitLocally`, for an entity that has commits. */
  commitAlone(slot: Slot<E>, commit: Commit): void {
    this.#copy.appendCommittedTo(slot, commit);
  }

  /** See `Slot.prefetch`. */
  prefetch(): number {
    const ofStream = this.canCommitLocally ? 0 : this.prefetchStream();
    return this.writer + this.watermark + this.#copy.prefetch() + ofStream;
  }

  /** The same for what a commit with followers needs besides. */
  prefetchStream(): number {
    let sum = this.waiters.size + this.tips.aheadCount + this.#ownerLinks.length;
    for (const link of this.#links) sum += link.acked;
    return sum + this.#copy.owners.processes.length + this.#copy.logLength;
  }

  /** Rule 4: gives a change of the owner set the next position. */
  changeOwners(processes: readonly ProcessId[], now: number): Owners {
    const { owners, position } = this.#copy;
    const isKept = hasDisks(owners.processes, this.#peers);
    const replaced = { processes: owners.processes, position: position + 1, hasDisks: isKept };
    const previous = [...owners.previous, replaced];
    this.#copy.appendOwners({ processes, position: position + 1, previous });
    this.alignLinks();
    this.#stream({ owners: this.#copy.owners, sync: isKept }, 0, now);
    return this.#copy.owners;
  }

  /** Rule 5: the answer waits for the present position. */
  wait(waiter: Waiter, outlet: Outlet, now: number): void {
    if (waiter.acks === 1 && this.#copy.owners.processes.length > 1) {
      const outcome = { type: "ok", copies: 1, synced: false, degraded: false } as const;
      outlet.emit({ type: "confirmation", token: waiter.token, outcome });
      return;
    }
    if (waiter.acks === "durable" && !this.#isAsked) {
      // Nobody will tell when the present position is on disk, so it waits for one more.
      this.#copy.appendBarrier();
      this.#stream({ sync: true }, 0, now);
    }
    this.waiters.waitFor(this.#copy.position, waiter, this, outlet);
  }

  /**
   * Rule 5 for a linearizable read: the answer waits for a barrier, a position taken after the read
   * arrived. Whoever acknowledges it has promised no higher term by then, so nobody else could have
   * committed anything. One barrier is in flight at a time; reads that arrive meanwhile share the
   * next.
   */
  waitForTerm(waiter: Waiter, outlet: Outlet, now: number): void {
    const { processes, previous } = this.#copy.owners;
    if (processes.length === 1 && previous.length === 0) {
      this.wait(waiter, outlet, now);
      return;
    }
    this.waiters.hold(waiter);
    this.#takeBarrier(now);
  }

  /** Everybody tells when the present position is on disk. */
  get #isAsked(): boolean {
    const { awaited } = this.#disk;
    const { position } = this.#copy;
    return (
      awaited !== undefined && sameTerm(awaited.synced, this.term) && awaited.position >= position
    );
  }

  #takeBarrier(now: number): void {
    if (this.#barrier >= this.#copy.committed || !this.waiters.holdsSome) return;
    const sync = this.waiters.holdsDurable;
    this.#barrier = this.#copy.appendBarrier();
    this.waiters.place(this.#barrier);
    this.#stream({ sync }, 0, now);
  }

  /** Rule 17: gives unknown commits of a fork a position; `to` is told when all are committed. */
  merge(to: ProcessId, commits: readonly Commit[], ids: readonly CommitId[], now: number): void {
    if (this.#merges.some((merge) => merge.to === to)) return;
    const late: EntityName[] = [];
    for (const commit of commits) {
      if (this.tips.isLate(commit)) late.push(commit.entity);
      else if (!this.tips.holds(commit)) this.commit(this.tips.refit(commit), now);
    }
    if (late.length > 0) this.#outlet.emit({ type: "fork-refused", from: to, entities: late });
    this.#merges.push({ to, commits: ids, position: this.#copy.position });
  }

  /** Gives a later watermark the next position. */
  moveWatermark(watermark: Watermark, now: number): void {
    this.#copy.appendWatermark(watermark);
    this.#stream({ sync: false }, 0, now);
  }

  isMerging(from: ProcessId): boolean {
    return this.#merges.some(({ to }) => to === from);
  }

  /** Forks are being merged. */
  get hasMerges(): boolean {
    return this.#merges.length > 0;
  }

  /** Merges whose last position is committed, each returned once. */
  takeMerged(): readonly Merge[] {
    if (this.#merges.length === 0) return noEffects;
    const done = this.#merges.filter(({ position }) => position < this.committed);
    if (done.length > 0) {
      this.#merges = this.#merges.filter(({ position }) => position >= this.committed);
    }
    return done;
  }

  /** Rule 4: commits what enough owners hold; true when something became committed. */
  advance(now: number): boolean {
    const count = this.#committedCount();
    const before = this.#copy.committed;
    this.#settle(count);
    if (count > before) {
      this.committedAt = now;
      const touched: EntityName[] = [];
      const owners = this.#copy.owners;
      const told = this.#followersKnow;
      this.#copy.advance(count, touched);
      this.tips.settle();
      if (owners !== this.#copy.owners) this.alignLinks();
      if (touched.length > 0) this.#outlet.emit({ type: "committed", entities: touched });
      if (!told) this.tellAt = Math.min(this.tellAt, now + timing.tellCommittedMs);
      this.stuckSince = this.isCommitted ? Infinity : now;
    }
    if (this.waiters.size > 0) this.waiters.release(this, this.#outlet);
    this.#takeBarrier(now);
    return count > before;
  }

  /** Rule 3: a follower that acknowledges nothing gets a snapshot. Also tells what is committed. */
  tick(now: number): void {
    this.waiters.expire(now, this.#outlet, this);
    if (now >= this.tellAt) this.#tell();
    if (now < this.resyncAt) return;
    this.resyncAt = Infinity;
    for (const link of this.#links) {
      if (link.acked >= this.#copy.position || !this.#peers.reachable(link.process)) continue;
      if (now >= link.resyncAt) {
        if (this.#flow?.isSending(link.process) === true) link.progressAt = now;
        else this.sendSnapshotByAck(link, now);
      }
      this.resyncAt = Math.min(this.resyncAt, link.resyncAt);
    }
  }

  get nextTickAt(): number {
    return Math.min(this.waiters.deadlineAt, this.tellAt, this.resyncAt);
  }

  /** Its disk holds so much of this term. */
  synced(process: ProcessId, position: number): void {
    const link = this.link(process);
    if (link !== undefined && position > link.synced) link.synced = position;
  }

  /** Up to where the disk of an owner holds this term, whoever goes on with it now. */
  #onDisk(owner: ProcessId): number {
    const voice = voiceOf(owner, this.#peers);
    return voice === undefined ? -1 : this.#syncedBy(voice);
  }

  #syncedBy(process: ProcessId): number {
    if (process === this.term.process) return this.#ownPosition;
    return this.link(process)?.synced ?? -1;
  }

  /** For what is not written down anywhere, its memory has to do. */
  #isKept(owner: ProcessId, position: number): boolean {
    const keeps = this.#peers.keepsDisk(owner);
    return (keeps ? this.#onDisk(owner) : this.ackedBy(owner)) >= position;
  }

  /** Rule 29 for an owner set that was replaced, or most of whose members are dead. */
  #disksHold(set: readonly ProcessId[], position: number): boolean {
    return disksAgree(set, (owner) => this.#isKept(owner, position), this.#peers);
  }

  /** Rule 27: replaced owner sets whose replacement is on enough of their disks do not count. */
  #settle(committed: number): void {
    const { previous } = this.#copy.owners;
    if (!previous.some((set) => set.hasDisks)) return;
    const isOpen = ({ processes, position, hasDisks: has }: PreviousOwners): boolean =>
      position >= committed || (has && !this.#disksHold(processes, position));
    const open = previous.findIndex(isOpen);
    const last = (open < 0 ? previous : previous.slice(0, open)).at(-1)?.position;
    if (last === undefined || previous[open]?.position === last) return;
    this.#copy.settle(last);
    this.alignLinks();
    this.#setsDroppedUpTo = last;
    for (const { process } of this.#links) this.tellSetsDropped(process);
  }

  /** Rule 27: owner sets that were replaced up to there do not count any more. */
  tellSetsDropped(process: ProcessId): void {
    if (this.#setsDroppedUpTo === undefined) return;
    this.#outlet.send(process, {
      type: "sets-dropped",
      term: this.term,
      position: this.#setsDroppedUpTo,
    });
  }

  #stream(
    { commit, owners, sync: isAsked }: { commit?: Commit; owners?: Owners; sync: boolean },
    bytes: number,
    now: number,
  ): void {
    const sync = isAsked || this.#needsDisks;
    const { position, committed, calls } = this.#copy;
    const message = {
      type: "delta",
      term: this.term,
      position,
      committed,
      commit,
      owners,
      watermark: calls.watermark.position === position ? calls.watermark : undefined,
      sync,
    } as const;
    if (sync) this.#disk.ask(this.#copy.at);
    for (const link of this.#links) {
      if (!link.takes(position)) continue;
      this.#outlet.send(link.process, message satisfies PartitionMessage);
      link.sentDelta(position, bytes, now);
    }
    this.#told = committed;
    this.tellAt = Infinity;
    if (this.stuckSince === Infinity) this.stuckSince = now;
    this.watchAcks(now);
  }

  /** Looks at acknowledgements again after a while. */
  watchAcks(now: number): void {
    if (this.resyncAt === Infinity && this.#links.length > 0) this.resyncAt = now + timing.resyncMs;
  }

  #tell(): void {
    this.tellAt = Infinity;
    const { committed } = this.#copy;
    if (committed <= this.#told) return;
    this.#told = committed;
    for (const { process } of this.#links) {
      this.#outlet.send(process, { type: "committed", term: this.term, committed });
    }
  }

  /** How many positions a majority of the owners holds, and of each uncommitted predecessor. */
  #committedCount(): number {
    if (this.#isInMemory) return this.#copy.position + 1;
    const { owners, position } = this.#copy;
    const needed = majority(owners.processes.length);
    let best = this.copiesAt(position) >= needed ? position : -1;
    for (const { acked } of this.#ownerLinks) {
      if (acked > best && this.copiesAt(acked) >= needed) best = acked;
    }
    if (this.#hasDeadSeats) best = Math.max(best, this.#agreed(owners.processes, position));
    for (const { processes } of owners.previous) best = this.#agreed(processes, best);
    return best + 1;
  }

  /** The highest position up to `limit` that a set with dead members agrees to, or −1. */
  #agreed(set: readonly ProcessId[], limit: number): number {
    const peers = this.#peers;
    const steps = [limit, ...set.map((process) => Math.min(limit, this.ackedBy(process)))];
    const byDisk = disksDecide(set, peers);
    if (byDisk) steps.push(...set.map((process) => Math.min(limit, this.#onDisk(process))));
    steps.sort((a, b) => b - a);
    for (const step of steps) {
      if (step < 0) return -1;
      if (agrees(set, (process) => this.ackedBy(process) >= step, peers)) return step;
      if (byDisk && this.#disksHold(set, step)) return step;
    }
    return -1;
  }

  /**
   * Rule 23: how many positions are on the disks of a majority, and of enough of each old set. True if
   * they are more than before.
   */
  noteDurable(now: number): boolean {
    const before = this.durable;
    if (before > this.#copy.position) return false;
    const { processes, previous } = this.#copy.owners;
    const isPlain = previous.length === 0 && !this.#hasDeadSeats;
    const steps = processes.map((owner) => (isPlain ? this.#syncedBy(owner) : this.#onDisk(owner)));
    for (const step of steps) {
      if (step < this.durable) continue;
      let disks = 0;
      for (const other of steps) if (other >= step) disks++;
      if (disks < majority(processes.length)) continue;
      if (previous.some((set) => set.hasDisks && !this.#disksHold(set.processes, step))) continue;
      this.durable = step + 1;
      this.durableAt = now;
    }
    return this.durable > before;
  }
}
