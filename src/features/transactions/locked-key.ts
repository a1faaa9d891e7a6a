/** A key that an attempt locks, with the commits that its calls have made. Both are only in memory. */
import type { OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { noop } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { LockMode } from "../../runtime/turns/transaction-part.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Entity } from "../../state/entity.ts";
import { isBelowAny, mayCross } from "./call-paths.ts";
import { locksLost, tooManyWaiting } from "./failures.ts";
import type { Holder, KeyLocks, WantedLock } from "./key-locks.ts";

/** A call that needs the key. The calls of one attempt use it one at a time, but a query only until it begins. */
export interface KeyUser {
  readonly path: string;
  /** Whether the call waits for other keys. */
  readonly isCalling: boolean;
  /** When the call times out, on the monotonic clock. */
  readonly deadlineAt: number;
  /** Whether the call reads the key outside a lock's view, so that no change may wait for it. */
  readonly needsEmptyLine?: boolean;
  /** Fails the call while it waits for the lock. */
  refuse(error: LatticeError): void;
}

/** The branch that a lock belongs to. */
export interface LockOwner extends Holder {
  /** Whether the attempt has released locks here to sleep. */
  readonly hasSlept: boolean;
  /** Whether it has got a lock here while changes were waiting for that key. */
  hasFollowed: boolean;
  /** Notes a commit that a call has made under one of its locks. */
  count(commit: StateCommit, acks: OwnAcks): void;
  /** Notes whether something of the branch, such as a lock, is waiting. */
  setWaiting(what: object, isWaiting: boolean): void;
}

export interface LockHost {
  readonly runtime: Runtime;
  readonly locks: KeyLocks;
}

/** What one call has done to the key. */
export class Step {
  commit: StateCommit | undefined = undefined;
  afterCommit: (() => void) | undefined = undefined;
  readonly user: KeyUser;
  readonly mode: LockMode;
  readonly begin: () => void;

  constructor(user: KeyUser, mode: LockMode, begin: () => void) {
    this.user = user;
    this.mode = mode;
    this.begin = begin;
  }
}

export class LockedKey implements WantedLock {
  readonly address: EntityAddress;
  /** The term in which the lock counts. */
  readonly leadership: object;
  readonly owner: LockOwner;
  readonly code: RegisteredFunction | undefined;
  mode: LockMode = "none";
  wanted: LockMode = "none";
  /** The incarnation of the state that the first call found, or -1 before that. */
  incarnation = -1;
  /** The last sequence number of the primary's writer in that state. */
  sequence = 0;
  /** Whether that state has included a waiting change which was undone. */
  isSpoiled = false;
  grantedAt = Infinity;
  wantedAt = Infinity;
  deadlineAt = Infinity;
  readonly #runtime: Runtime;
  readonly #locks: KeyLocks;
  #delaysMoves = false;
  #isReleased = false;
  #steps: Step[] = [];
  /** The index of the step that runs or waits for the lock. The earlier ones have ended. */
  #current = 0;
  /** The state after the first `#shownCount` steps, made when a call follows a commit. */
  #shown: Entity | undefined = undefined;
  #shownCount = 0;
  /** Whether a query may still be reading `#shown`, which must then stay as it is. */
  #isShownRead = false;

  constructor(
    { runtime, locks }: LockHost,
    address: EntityAddress,
    leadership: object,
    owner: LockOwner,
  ) {
    const { registry } = runtime;
    this.#runtime = runtime;
    this.#locks = locks;
    this.address = address;
    this.leadership = leadership;
    this.owner = owner;
    const isKnown = registry.has(address.functionName);
    this.code = isKnown ? registry.find(address.functionName) : undefined;
  }

  /** A lock that is raised is never late, or it could stand behind a call that waits for it. */
  get isLate(): boolean {
    return this.mode === "none" && this.owner.hasSlept;
  }

  get mayFollow(): boolean {
    return this.user?.needsEmptyLine !== true;
  }

  follows(): void {
    this.owner.hasFollowed = true;
  }

  get hasReplacedCode(): boolean {
    return this.mode === "exclusive" && this.code?.isReplaced !== false;
  }

  get user(): KeyUser | undefined {
    return this.#steps[this.#current]?.user;
  }

  /** Whether a call that waits behind the current one could be in a deadlock with it. */
  get hasCrossingLine(): boolean {
    if (this.#steps.length <= this.#current + 1) return false;
    const { path } = this.user!;
    return this.#steps.slice(this.#current + 1).some(({ user }) => mayCross(user.path, path));
  }

  /** How many calls use the key, or have used it. */
  get userCount(): number {
    return this.#steps.length;
  }

  get isWritten(): boolean {
    return this.#steps.some(hasEffect);
  }

  get commits(): StateCommit[] {
    const commits: StateCommit[] = [];
    for (const { commit } of this.#steps) if (commit !== undefined) commits.push(commit);
    return commits;
  }

  /** Calls `begin` once the key is locked and the earlier calls have left it, possibly at once. */
  enter(user: KeyUser, mode: LockMode, begin: () => void = noop): Pick<Step, "afterCommit"> {
    if (this.#steps.length === 0 && this.mode === "none") {
      this.wantedAt = this.#runtime.platform.clock.now();
      this.deadlineAt = user.deadlineAt;
    }
    const step = new Step(user, mode, begin);
    if (this.#steps.push(step) === this.#current + 1) this.granted();
    return step;
  }

  /** Ends a call's use of the key, or its wait for that. */
  leave(user: KeyUser): void {
    let at = this.#current;
    while (at < this.#steps.length && this.#steps[at]!.user !== user) at += 1;
    if (at === this.#steps.length) return;
    if (at > this.#current) return void this.#steps.splice(at, 1);
    if (this.#isGranted(this.#steps[at]!)) this.#current += 1;
    else {
      this.#steps.splice(at, 1);
      this.wanted = this.mode;
      this.owner.setWaiting(this, false);
      this.#locks.withdraw(this);
    }
    this.granted();
  }

  /** Lets the next call have the key, while a query goes on with the state that it has opened. */
  leaveToRead(user: KeyUser): void {
    this.#isShownRead = true;
    this.leave(user);
  }

  granted(): void {
    const step = this.#steps[this.#current];
    if (step === undefined) return;
    if (this.wanted !== "exclusive") this.wanted = step.mode;
    if (!this.#isGranted(step)) return this.#want(step);
    this.owner.setWaiting(this, false);
    if (this.grantedAt === Infinity) {
      this.grantedAt = this.#runtime.expiryNow();
      this.#delayMoves(true);
    }
    step.begin();
  }

  #isGranted({ mode }: Step): boolean {
    return this.mode === "exclusive" || this.mode === mode;
  }

  #want(step: Step): void {
    this.#locks.want(this);
    const isWaiting = this.#steps[this.#current] === step && !this.#isGranted(step);
    if (isWaiting) this.owner.setWaiting(this, true);
  }

  shed(): void {
    const leftMs = this.deadlineAt - this.#runtime.platform.clock.now();
    this.user?.refuse(tooManyWaiting(this.address.name, leftMs));
  }

  spoil(): void {
    this.isSpoiled ||= this.incarnation >= 0;
  }

  #delayMoves(delays: boolean): void {
    if (this.#delaysMoves === delays) return;
    this.#delaysMoves = delays;
    this.#runtime.moves?.countLocks(this.address.partition, delays ? 1 : -1);
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#delayMoves(false);
    this.#current = this.#steps.length;
    this.#locks.release(this);
  }

  /** @throws LatticeError `unavailable` unless the key is still as the first call found it */
  check({ leadership, entity, writer }: OpenEntity): void {
    if (leadership !== this.leadership || this.isSpoiled) throw locksLost();
    if (this.incarnation < 0) return;
    // Only the reaping of a deleted key passes a lock.
    const isSame =
      entity.incarnation === this.incarnation && entity.sequenceOf(writer) === this.sequence;
    if (!isSame) throw locksLost();
  }

  /** Returns the key as the attempt sees it. */
  withCommits(open: OpenEntity): OpenEntity {
    this.check(open);
    const { entity, writer, usedUp, degraded, watermark, copiesMax, leadership } = open;
    this.incarnation = entity.incarnation;
    this.sequence = entity.sequenceOf(writer);
    for (; this.#shownCount < this.#current; this.#shownCount += 1) {
      const { commit } = this.#steps[this.#shownCount]!;
      if (commit === undefined) continue;
      if (this.#shown === undefined || this.#isShownRead)
        this.#shown = (this.#shown ?? entity).clone();
      this.#isShownRead = false;
      this.#shown.apply(commit);
    }
    if (this.#shown === undefined) return open;
    const { outboxIfAny } = this.#shown;
    if (outboxIfAny !== undefined) outboxIfAny.beforeTransaction = entity.outbox;
    return { entity: this.#shown, writer, usedUp, degraded, watermark, copiesMax, leadership };
  }

  /** Adds the commit of the current call, or that of a root which has used the key with `ctx.transact`. */
  add(commit: StateCommit): void {
    const step = this.#steps[this.#current];
    assert(this.mode === "exclusive", "only the sole holder of a key changes it");
    assert(step !== undefined && step.commit === undefined, "each call commits once to its key");
    step.commit = commit;
  }

  /** Forgets the calls below some paths, which have ended without a change. Returns whether no call is left. */
  forget(paths: ReadonlySet<string>): boolean {
    // `undo` must know who has read a change.
    if (this.isWritten) return false;
    const kept = this.#steps.filter(
      ({ user }, at) => at >= this.#current || !isBelowAny(user.path, paths),
    );
    this.#current -= this.#steps.length - kept.length;
    this.#steps = kept;
    this.#shownCount = 0;
    return kept.length === 0;
  }

  /** Discards what the calls below some paths have done. Returns false if another call has seen it. */
  undo(paths: ReadonlySet<string>): boolean {
    const isBelow = ({ user }: Step): boolean => isBelowAny(user.path, paths);
    const first = this.#steps.findIndex((step) => hasEffect(step) && isBelow(step));
    if (first < 0) return true;
    if (!this.#steps.slice(first).every(isBelow)) return false;
    this.#steps.splice(first, this.#current - first);
    this.#current = first;
    this.#shown = undefined;
    this.#shownCount = 0;
    return true;
  }

  get hasAfterCommit(): boolean {
    for (const { afterCommit } of this.#steps) if (afterCommit !== undefined) return true;
    return false;
  }

  runAfterCommit(): void {
    for (const { afterCommit } of this.#steps) afterCommit?.();
  }
}

function hasEffect({ commit, afterCommit }: Step): boolean {
  return commit !== undefined || afterCommit !== undefined;
}
