/**
 * One partition in one process: the state machine of `README.md`, rules 1–21. It takes events and
 * the time and returns effects; it never waits, reads a clock or draws a random number.
 *
 *   absent ──snapshot──▶ removed ──owners──▶ follower ──primary lost──▶ candidate ──rule 7──▶ primary
 *      ▲                   │ 60 s               ▲                              │  ▲               │
 *      └───────────────────┘                    └── snapshot, delta, promise ──┘  └─ higher term ──┘
 *
 * Degraded service (rule 15) is independent of the role: a candidate or primary without a majority
 * keeps a fork.
 */
import { assert } from "../model/assert.ts";
import { noEffects } from "../model/effect-list.ts";
import type { EntityName, NodeId, ProcessId, WriterId } from "../model/ids.ts";
import type { LogPosition } from "../model/log-position.ts";
import { compareTerms, sameTerm, type Term } from "../model/term.ts";
import type { DiskState } from "../wire/messages.ts";
import type { Commit, Owners, PartitionMessage, Standing } from "../wire/replication-messages.ts";
import { Copy } from "./copy/copy.ts";
import type { FrozenCopy } from "./copy/frozen-copy.ts";
import type { ReplicationEffect, Role, Serving } from "./effect.ts";
import * as following from "./following.ts";
import {
  extendDeliveryDeadline,
  forgetCalls,
  reap,
  type Forgetting,
} from "./primary/forgetting.ts";
import { flushFork, onForked, onMerged } from "./forking.ts";
import type { Restored } from "./copy/replay.ts";
import * as leading from "./primary/leading.ts";
import { onHello } from "./election/meeting.ts";
import type { ReplicaOptions } from "./options.ts";
import { PartitionState } from "./partition-state.ts";
import * as reading from "./reading.ts";
import type { ReplicatedEntity } from "./replicated-entity.ts";
import type { Slot } from "./copy/slot.ts";
import * as steady from "./steady.ts";
import * as takeover from "./election/taking-over.ts";
import { limits, timing } from "./timing.ts";
import type { Waiter } from "./primary/waiters.ts";

type Effects = readonly ReplicationEffect[];

export class Replica<E extends ReplicatedEntity<E>> {
  /** What of it may be read while somebody else leads. */
  readonly reads: reading.Reads;
  readonly #state: PartitionState<E>;
  #toldRole: Role = "absent";
  #toldServing: Serving;
  #toldPrimary: ProcessId = "";
  #toldTerm: Term | undefined;

  private constructor(options: ReplicaOptions<E>) {
    this.#state = new PartitionState(options);
    this.reads = new reading.Reads(this.#state);
  }

  /**
   * Rule 19: the one process that creates a cluster creates each partition with itself as the
   * owner. Where two clusters meet, the smaller `genesis` wins: begin it with the time, so that the
   * older cluster does.
   */
  static bootstrap<E extends ReplicatedEntity<E>>(
    options: ReplicaOptions<E>,
    genesis: string,
    now: number,
  ): Replica<E> {
    const replica = new Replica(options);
    const s = replica.#state;
    s.genesis = genesis;
    const term = { number: 1, process: s.self };
    const copy = s.adopt(new Copy(options.entities, genesis, term, s.self));
    leading.beginLeadership(s, copy, now);
    leading.lead(s, now);
    return replica;
  }

  /** A process without a copy: it waits for a primary to send one and never starts empty. */
  static absent<E extends ReplicatedEntity<E>>(options: ReplicaOptions<E>): Replica<E> {
    return new Replica(options);
  }

  /** Rule 24: a new process that goes on with what a disk holds. */
  static restored<E extends ReplicatedEntity<E>>(
    options: ReplicaOptions<E>,
    { copy, promised }: Restored<E>,
  ): Replica<E> {
    const replica = new Replica(options);
    const s = replica.#state;
    s.promised = compareTerms(promised, copy?.synced) > 0 ? promised : copy?.synced;
    s.see(s.promised);
    if (copy === undefined) return replica;
    s.genesis = copy.genesis;
    s.adopt(copy, true);
    return replica;
  }

  get role(): Role {
    return this.#state.role;
  }
  get serving(): Serving {
    return this.#state.serving;
  }
  /** Takes no more commits for now: refuse calls with `overloaded` before running them. */
  get isFull(): boolean {
    const { degraded, fork, leadership } = this.#state;
    if (degraded !== undefined) return fork?.isFull ?? false;
    return leadership?.isFull ?? false;
  }
  /** A handover is under way: calls should wait a moment rather than fail. */
  get isHandingOver(): boolean {
    return this.#state.handover?.isUnderWay ?? false;
  }
  get term(): Term | undefined {
    return this.#state.leadership?.term ?? this.#state.copy?.synced;
  }
  /** Whom to ask, as far as known; "" when unknown. */
  get primary(): ProcessId {
    return this.#state.primary;
  }
  /** Who keeps refusing this candidate: it reaches a primary that this process cannot reach. */
  get wayToPrimary(): ProcessId | undefined {
    const { election, refusals, refusedBy } = this.#state;
    return election !== undefined && refusals >= timing.refusalsOfLiving ? refusedBy : undefined;
  }
  /** After a crash of most owners: this process goes on with the disk of one, and may lead. */
  get isHeir(): boolean {
    return takeover.isHeir(this.#state);
  }
  /**
   * After a crash of most owners: the nodes whose disks are missing, of which one at least has to be
   * back, or given up, before anybody can lead.
   */
  get awaitedNodes(): readonly NodeId[] {
    return takeover.awaitedNodes(this.#state);
  }
  get owners(): Owners | undefined {
    return this.#state.copy?.owners;
  }
  /** Numbers the commits made here now; new with every term and fork. 0 when nothing is served. */
  get writer(): WriterId {
    const { degraded, fork, leadership } = this.#state;
    return (degraded !== undefined ? fork?.writer : leadership?.writer) ?? 0;
  }
  /** Up to here numbers of `writer` may have been used on what was reaped. */
  get usedUp(): number {
    const { degraded, leadership } = this.#state;
    return degraded === undefined ? (leadership?.usedUp ?? 0) : 0;
  }
  /** Before this time no protected call runs here: in milliseconds of the cluster's time. */
  get watermark(): number {
    return this.#state.copy?.calls.watermark.time ?? 0;
  }
  /** Calls that ended before it are forgotten, though not everywhere at the same moment. */
  get forgottenBefore(): number {
    return this.#state.copy?.calls.committed ?? 0;
  }
  /** No call that an entity here has sent ends after it, whoever led it. */
  get deliveryDeadline(): number {
    return this.#state.copy?.calls.watermark.deliveryDeadline ?? 0;
  }
  /** Up to here calls that an entity here sends may end now. */
  get committedDeliveryDeadline(): number {
    return this.#state.copy?.calls.committedDeliveryDeadline ?? 0;
  }
  /** Estimated bytes that are remembered of calls that may come again. */
  get retryBytes(): number {
    return this.#state.copy?.calls.retryBytes ?? 0;
  }
  /** Changes with every term led here, and whenever degraded service begins. */
  get leadership(): object | undefined {
    return this.#state.degraded ?? this.#state.leadership;
  }
  /**
   * Others count on this copy: the owner set names this process, or one does whose replacement is
   * not known to be committed, and this process has not been dismissed yet (rule 14).
   */
  get isNeeded(): boolean {
    return this.#state.isNeeded;
  }
  get standing(): Standing {
    return this.#state.standing();
  }
  /** Last stream position applied here, and how many positions are known to be committed. */
  get progress(): { readonly position: number; readonly committed: number } | undefined {
    const { copy } = this.#state;
    return copy && { position: copy.position, committed: copy.committed };
  }
  /** Whether a majority of the owners writes down what it holds, so that answers can be durable. */
  get diskState(): DiskState {
    return this.#state.leadership?.diskState ?? "none";
  }
  /** All that is held of this entity is on enough disks to outlast any crash. */
  isDurable(name: EntityName): boolean {
    const { leadership, copy } = this.#state;
    const slot = copy?.slot(name);
    return leadership !== undefined && slot !== undefined && leadership.isDurable(slot);
  }
  /** A primary with so many owners at least, all of them reachable and holding what is committed. */
  isReplicated(ownerCount: number): boolean {
    const { leadership, copy, options } = this.#state;
    if (leadership === undefined || copy === undefined) return false;
    const { processes } = copy.owners;
    const holds = (process: ProcessId): boolean =>
      process === options.self ||
      (options.peers.reachable(process) && leadership.ackedBy(process) >= copy.committed - 1);
    return processes.length >= ownerCount && processes.every(holds);
  }
  /**
   * A primary that reaches half of the owners, and has committed what it inherited: as far as it can tell, its
   * committed state has all that was acknowledged.
   */
  get showsAll(): boolean {
    const { serving, copy, options } = this.#state;
    if (serving !== "primary" || copy === undefined || copy.committed === 0) return false;
    const { self, peers } = options;
    const { processes } = copy.owners;
    let nearCount = 0;
    for (const process of processes) {
      if (process === self || peers.reachable(process)) nearCount += 1;
      if (2 * nearCount >= processes.length) return true;
    }
    return false;
  }
  /** Degraded commits that wait to be merged. */
  get forkCommits(): number {
    return this.#state.fork?.commitCount ?? 0;
  }
  /** Of the known-committed part; equal for equal sets of commits. Costs one pass. */
  get digest(): number {
    return this.#state.copy?.digest() ?? 0;
  }
  /** When `tick` must be called next; `Infinity` while idle. */
  get nextTickAt(): number {
    const s = this.#state;
    if (s.isSteady && s.leadership !== undefined) return leading.primaryTickAt(s);
    return Math.min(leading.primaryTickAt(s), takeover.watchAt(s), s.forkAt, s.askAt, s.dropAt);
  }

  /**
   * The state that handlers and queries run on: the newest of a primary, committed part and fork of a
   * degraded process, `undefined` when nothing is served. With `create`, an empty one for a new name.
   */
  tip(name: EntityName, create: boolean): E | undefined {
    const { degraded, fork, copy, leadership } = this.#state;
    if (degraded !== undefined && fork !== undefined && copy !== undefined) {
      return fork.tip(copy, name, create);
    }
    return leadership?.tips.get(name, create);
  }

  /** The slot of an entity that has a commit. Callers may keep it while it `isServed`. */
  servedSlot(name: EntityName): Slot<E> | undefined {
    return reading.servedSlot(this.#state, name);
  }

  /** What watchers and replica reads may see. Read only. */
  committedEntity(name: EntityName): E | undefined {
    return this.#state.copy?.entity(name);
  }

  /** The same, unless it is packed. */
  awakeEntity(name: EntityName): E | undefined {
    return this.#state.copy?.slots().peek(name)?.committed;
  }

  /** The same, to be read and let go: a packed entity stays packed. */
  glance(name: EntityName): E | undefined {
    return this.#state.copy?.glance(name);
  }

  /** See `Copy.freeze`. Throws `internal` unless this process serves as the primary. */
  freeze(grew: (bytes: number) => void): FrozenCopy<E> {
    const { serving, copy } = this.#state;
    assert(serving === "primary" && copy !== undefined, "only a primary's copy is frozen");
    return copy.freeze(grew);
  }

  /** Estimated bytes of what users keep in an entity that is served here. */
  stateBytes(name: EntityName): number {
    const { copy, degraded } = this.#state;
    if (degraded !== undefined) return this.tip(name, false)?.stateBytes ?? 0;
    return copy?.stateBytes(name) ?? 0;
  }

  /** The known-committed form of every entity but the packed ones, of which nothing waits. */
  awakeEntities(): Iterable<E> {
    return this.#state.copy?.awake() ?? [];
  }

  get entityCount(): number {
    return this.#state.copy?.entityCount ?? 0;
  }

  /** Entities that have a commit here, committed or not. */
  entityNames(): Iterable<EntityName> {
    return this.#state.copy?.entityNames() ?? [];
  }

  /**
   * Gives a turn's change its place. The tip shows it on return; `waiter` is released when enough
   * copies hold it. Throws `internal` if this process does not lead (compare `leadership` before
   * and after a turn).
   */
  commit(commit: Commit, waiter: Waiter | undefined, now: number): Effects {
    const s = this.#state;
    if (s.degraded !== undefined && s.fork !== undefined && s.copy !== undefined) {
      assert(commit.parts === undefined, "a fork takes no transaction");
      s.fork.add(s.copy, commit);
      s.outlet.emit({ type: "committed", entities: [commit.entity] });
      this.#releaseDegraded(waiter);
      return s.outlet.take();
    }
    assert(
      s.leadership !== undefined,
      `partition ${s.options.partition}: commit without leadership`,
    );
    s.leadership.commit(commit, now, waiter?.acks === "durable");
    if (waiter !== undefined) s.leadership.wait(waiter, s.outlet, now);
    // Others have to acknowledge it first.
    if (s.isSteady) return s.outlet.take();
    leading.lead(s, now);
    return this.#effects();
  }

  /** Releases `waiter` when the present state of the tip is committed (rule 5). */
  confirm(waiter: Waiter, now: number): Effects {
    const s = this.#state;
    if (s.degraded !== undefined) {
      this.#releaseDegraded(waiter);
      return s.outlet.take();
    }
    assert(s.leadership !== undefined, `partition ${s.options.partition}: read without leadership`);
    s.leadership.wait(waiter, s.outlet, now);
    if (s.isSteady) return s.outlet.take();
    leading.lead(s, now);
    return this.#effects();
  }

  /**
   * The same for a linearizable read: releases `waiter` once a majority has confirmed, after this
   * call, that no higher term exists. Indeterminate if this process does not lead or is handing
   * over.
   */
  confirmTerm(waiter: Waiter, now: number): Effects {
    reading.confirmTerm(this.#state, waiter, now);
    leading.lead(this.#state, now);
    return this.#effects();
  }

  receive(from: ProcessId, message: PartitionMessage, now: number): Effects {
    const s = this.#state;
    if (from === s.self) return noEffects;
    if (message.type === "ack") return this.acknowledged(from, message, now);
    if (s.isSteady && this.#streams(from, message, now)) return s.outlet.take();
    this.#dispatch(from, message, now);
    takeover.watchPrimary(s, now);
    return this.#effects();
  }

  /**
   * Takes the next commit of a steady stream without any effect: the driver acknowledges it, and treats
   * it as `committed`. Returns false, with nothing done, for a delta that has to go to `receive`.
   */
  follow(from: ProcessId, delta: steady.Delta): boolean {
    return steady.follow(this.#state, from, delta);
  }

  /** An `ack`, or its share of a receipt. Without effects, `nextTickAt` has not come closer. */
  acknowledged(from: ProcessId, held: LogPosition, now: number): Effects {
    const s = this.#state;
    const isNews = steady.acknowledge(s, from, held, now);
    if (s.isSteady) {
      if (isNews) steady.advance(s, held.position, now);
      return s.outlet.take();
    }
    if (isNews) leading.lead(s, now);
    takeover.watchPrimary(s, now);
    return this.#effects();
  }

  /** Brings what the steady state needs into the cache. The number has no meaning. */
  prefetch(): number {
    return steady.prefetch(this.#state);
  }

  /** The slot of an entity that is not packed, to bring it into the cache. */
  peek(name: EntityName): Slot<E> | undefined {
    return this.#state.copy?.peek(name);
  }

  /** All that the journal wrote up to this mark is on disk. */
  onDisk(mark: number, now: number): Effects {
    const s = this.#state;
    const hasNews = s.disk.advance(mark);
    takeover.tellPromises(s, mark, now);
    if (hasNews && s.leadership === undefined) following.tellSynced(s);
    else if (hasNews) leading.onDurable(s, now);
    return s.isSteady ? s.outlet.take() : this.#effects();
  }

  /** Writes the whole copy into the journal, so that what was written before is not needed. */
  writeImage(): void {
    this.#state.writeImage();
  }

  tick(now: number): Effects {
    const s = this.#state;
    leading.tickPrimary(s, now);
    takeover.watchPrimary(s, now);
    if (now >= s.forkAt) {
      flushFork(s, now);
      leading.lead(s, now);
    }
    if (now >= s.dropAt) following.dropCopy(s);
    return this.#effects();
  }

  /** An answer of `peers` has changed. */
  peersChanged(now: number): Effects {
    const s = this.#state;
    if (s.leadership !== undefined) {
      s.leadership.watchAcks(now);
      leading.lead(s, now);
      leading.moveOwners(s, now);
    }
    takeover.watchPrimary(s, now);
    takeover.reconsider(s, now);
    return this.#effects();
  }

  /** The table has other owners now, first one first. */
  tableChanged(owners: readonly NodeId[], now: number): Effects {
    const s = this.#state;
    s.table = owners;
    leading.moveOwners(s, now);
    takeover.watchPrimary(s, now);
    return this.#effects();
  }

  /** A link to this process is up: tell it how this one stands. Then call `peersChanged`. */
  linkUp(process: ProcessId): Effects {
    const s = this.#state;
    if (s.promised !== undefined || s.fork !== undefined) s.hello(process);
    return this.#effects();
  }

  /**
   * This node leaves: gives the primary role to any other owner that stays, as soon as it can.
   * Holds for this term only: call it again if this process wins another one meanwhile.
   */
  handOver(now: number): Effects {
    this.#state.handover?.leave(now);
    leading.moveOwners(this.#state, now);
    return this.#effects();
  }

  /**
   * The driver's slow round, every 15 s with jitter: an idle primary tells its followers its
   * digest (anti-entropy), and a copy that no stream reaches asks who leads.
   * @param round number of the round; each also compares one share of the contents, which costs
   *   more than digests. Without it only digests are compared
   */
  compareCopies(round?: number): Effects {
    const share = round === undefined ? undefined : round % limits.contentShares;
    leading.sendDigests(this.#state, share);
    following.askWhetherFollowing(this.#state);
    return this.#effects();
  }

  /** A caller has seen this position: a follower that lacks it asks for it now. Rate-limited. */
  catchUp(seen: LogPosition, now: number): Effects {
    following.catchUp(this.#state, seen, now);
    return this.#effects();
  }

  /** Keeps what nobody has changed for a while as bytes. Nothing follows from it but less memory. */
  passivate(isBusy: Forgetting["isBusy"]): Effects {
    const { copy, leadership } = this.#state;
    copy?.passivate(isBusy, (name) => leadership?.tips.unite(name));
    return noEffects;
  }

  /**
   * In the same round, a primary forgets calls that can no longer be retried, and deleted entities.
   * The latter only while all owners are up to date: reaping rules out partial images for those
   * behind. Costs one pass.
   */
  forget(what: Forgetting, now: number): Effects {
    const s = this.#state;
    if (s.leadership?.isServing !== true) return noEffects;
    if (!s.isMoving && this.isReplicated(1)) reap(s, what, now);
    forgetCalls(s, what.endedBefore, now);
    leading.lead(s, now);
    return this.#effects();
  }

  /** Calls that entities here send are to end up to `time`; a majority has to agree first. */
  extendDeliveryDeadline(time: number, now: number): Effects {
    extendDeliveryDeadline(this.#state, time, now);
    leading.lead(this.#state, now);
    return this.#effects();
  }

  /** The usual messages while `isSteady`, which stays true; false for all others. */
  #streams(from: ProcessId, message: PartitionMessage, now: number): boolean {
    const s = this.#state;
    if (message.type === "synced") leading.onSynced(s, from, message, now);
    else if (message.type === "delta" && steady.follow(s, from, message)) {
      s.outlet.emit({ type: "committed", entities: [message.commit!.entity] });
      s.outlet.send(from, { type: "ack", term: message.term, position: message.position });
    } else return false;
    return true;
  }

  #dispatch(
    from: ProcessId,
    message: Exclude<PartitionMessage, { type: "ack" }>,
    now: number,
  ): void {
    const s = this.#state;
    switch (message.type) {
      case "delta":
        return following.onDelta(s, from, message, now);
      case "synced":
        return leading.onSynced(s, from, message, now);
      case "sets-dropped":
        return following.onSettled(s, message, now);
      case "committed":
        return following.onCommitted(s, message, now);
      case "snapshot":
        return following.onSnapshot(s, from, message, now);
      case "need":
        if (sameTerm(s.leadership?.term, message.term)) leading.onNeed(s, from, message, now);
        return;
      case "prepare":
        return takeover.onPrepare(s, from, message, now);
      case "promise":
        return takeover.onPromise(s, from, message, now);
      case "refuse":
        return takeover.onRefuse(s, from, message, now);
      case "stale":
        return takeover.onStale(s, from, message, now);
      case "fetch":
        return takeover.onFetch(s, from, message);
      case "copy":
        return takeover.onCopy(s, from, message, now);
      case "handover":
        return takeover.onHandover(s, from, message, now);
      case "forked":
        onForked(s, from, message, now);
        return leading.lead(s, now);
      case "merged":
        return onMerged(s, message.commits, now);
      case "digest":
        return following.onDigest(s, from, message, now);
      case "removed":
        return following.onRemoved(s, from, message, now);
      case "hello":
        return onHello(s, from, message.standing, now);
    }
  }

  #releaseDegraded(waiter: Waiter | undefined): void {
    if (waiter === undefined) return;
    this.#state.outlet.emit({
      type: "confirmation",
      token: waiter.token,
      outcome: { type: "ok", copies: 1, synced: false, degraded: true },
    });
  }

  /** The effects of the event, with a change of role if there was one. */
  #effects(): Effects {
    const s = this.#state;
    const { role, serving, primary } = s;
    const term = this.term;
    if (s.leadership === undefined) following.noteFollowing(s);
    else leading.noteService(s);
    if (s.options.shunsShortcut === true) s.isSteady = false;
    if (
      role !== this.#toldRole ||
      serving !== this.#toldServing ||
      primary !== this.#toldPrimary ||
      term !== this.#toldTerm
    ) {
      this.#toldRole = role;
      this.#toldServing = serving;
      this.#toldPrimary = primary;
      this.#toldTerm = term;
      s.outlet.emit({ type: "role-changed", role, serving, term, primary });
    }
    return s.outlet.take();
  }
}
