/** A key that an attempt locks, with the commits that its calls have made. Both are only in memory. */
import { assert } from "../../model/assert.ts";
import { noop } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { Lock, LockMode, LockOwner } from "../../runtime/turns/transaction-part.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Entity } from "../../state/entity.ts";
import { locksLost, tooManyWaiting } from "./failures.ts";

/** A call that needs the key. The calls of one attempt use it one at a time. */
export interface KeyUser {
  readonly path: string;
  /** Whether the call waits for other keys. */
  readonly isCalling: boolean;
  /** When the call times out, on the monotonic clock. */
  readonly deadlineAt: number;
  /** Fails the call while it waits for the lock. */
  refuse(error: LatticeError): void;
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

export class LockedKey implements Lock {
  readonly address: EntityAddress;
  /** The term in which the lock counts. */
  readonly leadership: object;
  owner: LockOwner | undefined;
  mode: LockMode = "none";
  wanted: LockMode = "none";
  /** The incarnation of the state that the first call found, or -1 before that. */
  incarnation = -1;
  grantedAt = Infinity;
  wantedAt = Infinity;
  deadlineAt = Infinity;
  readonly #runtime: Runtime;
  readonly #code: RegisteredFunction | undefined;
  #sequence = 0;
  #steps: Step[] = [];
  /** The index of the step that runs or waits for the lock. The earlier ones have ended. */
  #current = 0;
  /** The state after the first `#shownCount` steps, made when a call follows a commit. */
  #shown: Entity | undefined = undefined;
  #shownCount = 0;

  constructor(runtime: Runtime, address: EntityAddress, leadership: object, owner?: LockOwner) {
    const { registry } = runtime;
    this.#runtime = runtime;
    this.address = address;
    this.leadership = leadership;
    this.owner = owner;
    const isKnown = owner !== undefined && registry.has(address.functionName);
    this.#code = isKnown ? registry.find(address.functionName) : undefined;
  }

  get hasReplacedCode(): boolean {
    return this.mode === "exclusive" && this.#code?.isReplaced !== false;
  }

  get user(): KeyUser | undefined {
    return this.#steps[this.#current]?.user;
  }

  /** Whether the current call is a query. */
  get isBeingRead(): boolean {
    return this.#steps[this.#current]?.mode === "shared";
  }

  /** Whether further calls wait behind the current one. */
  get hasLine(): boolean {
    return this.#steps.length > this.#current + 1;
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
    assert(this.owner !== undefined, "no call enters a key that has an intent");
    if (this.#steps.length === 0 && this.mode === "none") {
      this.wantedAt = this.#runtime.platform.clock.now();
      this.deadlineAt = user.deadlineAt;
    }
    const step = new Step(user, mode, begin);
    if (this.#steps.push(step) === this.#current + 1) this.granted();
    return step;
  }

  leave(): void {
    this.#current += 1;
    this.granted();
  }

  granted(): void {
    const step = this.#steps[this.#current];
    if (step === undefined) return;
    if (this.wanted !== "exclusive") this.wanted = step.mode;
    if (this.mode !== "exclusive" && this.mode !== step.mode)
      return this.#runtime.turns.locks.want(this);
    if (this.grantedAt === Infinity) this.grantedAt = this.#runtime.expiryNow();
    step.begin();
  }

  shed(): void {
    const leftMs = this.deadlineAt - this.#runtime.platform.clock.now();
    this.user?.refuse(tooManyWaiting(this.address.name, leftMs));
  }

  release(): void {
    this.#current = this.#steps.length;
    this.#runtime.turns.locks.release(this);
  }

  /** @throws LatticeError `unavailable` unless the key is still as the first call found it */
  check({ leadership, entity, writer }: OpenEntity): void {
    if (leadership !== this.leadership) throw locksLost();
    if (this.incarnation < 0) return;
    // Only the reaping of a deleted key passes a lock.
    const isSame =
      entity.incarnation === this.incarnation && entity.sequenceOf(writer) === this.#sequence;
    if (!isSame) throw locksLost();
  }

  /** Returns the key as the attempt sees it. */
  withCommits(open: OpenEntity): OpenEntity {
    this.check(open);
    const { entity, writer, usedUp, degraded, watermark, copiesMax, leadership } = open;
    this.incarnation = entity.incarnation;
    this.#sequence = entity.sequenceOf(writer);
    for (; this.#shownCount < this.#current; this.#shownCount += 1) {
      const { commit } = this.#steps[this.#shownCount]!;
      if (commit !== undefined) (this.#shown ??= entity.clone()).apply(commit);
    }
    if (this.#shown === undefined) return open;
    const { outboxIfAny } = this.#shown;
    if (outboxIfAny !== undefined) outboxIfAny.beforeTransaction = entity.outbox;
    return { entity: this.#shown, writer, usedUp, degraded, watermark, copiesMax, leadership };
  }

  add(commit: StateCommit): void {
    const step = this.#steps[this.#current];
    assert(this.mode === "exclusive", "only the sole holder of a key changes it");
    assert(step !== undefined && step.commit === undefined, "each call commits once to its key");
    step.commit = commit;
  }

  /** Discards what the calls below a path have done. Returns false if another call has seen it. */
  undo(path: string): boolean {
    const isBelow = ({ user }: Step): boolean => user.path.startsWith(path);
    const first = this.#steps.findIndex((step) => isBelow(step) && hasEffect(step));
    if (first < 0) return true;
    if (!this.#steps.slice(first).every(isBelow)) return false;
    this.#steps.splice(first, this.#current - first);
    this.#current = first;
    this.#shown = undefined;
    this.#shownCount = 0;
    return true;
  }

  runAfterCommit(): void {
    for (const { afterCommit } of this.#steps) afterCommit?.();
  }
}

function hasEffect({ commit, afterCommit }: Step): boolean {
  return commit !== undefined || afterCommit !== undefined;
}
