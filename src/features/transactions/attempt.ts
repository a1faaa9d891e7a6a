/**
 * One run of a transaction, on the node that coordinates it.
 *
 *     calling ─▶ preparing ─▶ prepared ─▶ deciding ─▶ decided
 *        └───────────┴───────────┴───────────┴──▶ aborted
 *
 * After a conflict, a new attempt takes over the call. A retry that is answered from its call record
 * runs no handler, and goes straight to `decided`.
 */
import { stricterAcks, type Acks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { noop } from "../../model/empty.ts";
import { isCutShort } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { TransientMap } from "../../platform/transient-map.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Confirmation, Finding, Probe } from "../../runtime/turns/ports.ts";
import { answerMarginMs } from "../../runtime/turns/load-shedder.ts";
import type { RootPart } from "../../runtime/turns/transaction-part.ts";
import { mustNotWait } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Draft } from "../../state/draft.ts";
import type { Branch } from "./branch.ts";
import { excess, leftRunning, locksLost } from "./failures.ts";
import { takeHomeKeys, type HomeKeys } from "./home-keys.ts";
import { betweenTurns, isStillLed, openLed, safeAcks } from "./led-keys.ts";
import type { LockedKey } from "./locked-key.ts";
import {
  abortRequest,
  attemptIdOf,
  prepareRequest,
  type BranchName,
  type Conflict,
  type Preparation,
  type Prepared,
  type Ticket,
} from "./messages.ts";
import { commitAtOnce, fitsOneCommit } from "./one-commit.ts";
import type { OpenChanges } from "./open-changes.ts";
import { RootKeys } from "./root-keys.ts";
import type { Services } from "./services.ts";
import { TurnCalls, type CallingPart } from "./turn-calls.ts";

export interface Coordination extends Services {
  /** The attempts that may still commit, by id. */
  readonly running: TransientMap<string, Attempt>;
  /** For each key of a root that is preparing, the functions that resume the queries which wait for it. */
  readonly sealed: TransientMap<EntityName, (() => void)[]>;
  readonly changes: OpenChanges;
  /** How many attempts have given way to an older one. */
  woundCount: number;
}

const abortTimeoutMs = 1_000;

type Phase = "calling" | "preparing" | "prepared" | "deciding" | "decided" | "aborted";

/** The order of a root's steps. Nothing follows its decision or its abort. */
const nextPhases: Readonly<Record<Phase, readonly Phase[]>> = {
  calling: ["preparing", "decided", "aborted"],
  preparing: ["prepared", "aborted"],
  prepared: ["deciding", "decided", "aborted"],
  deciding: ["decided", "aborted"],
  decided: [],
  aborted: [],
};

export class Attempt implements RootPart, CallingPart {
  readonly isRoot = true;
  readonly path = "";
  readonly isOfPage = false;
  /** Even a synchronous handler may have begun work that only shows in a later microtask. */
  readonly mayEndAtOnce = false;
  readonly ticket: Ticket;
  readonly calls: TurnCalls;
  readonly #host: Coordination;
  readonly #turn: Turn;
  /** The deadline of the call. Until the decision, the turn has an earlier one. */
  readonly #deadlineAt: number;
  #phase: Phase = "calling";
  /** The keys whose queries wait for the decision. */
  readonly #sealed: EntityName[] = [];
  #own: RootKeys | undefined = undefined;
  /** The keys that an earlier attempt has used with `ctx.transact`, which cannot wait for a lock. */
  #lockedFirst: readonly EntityAddress[] = [];
  #isGivingWay = false;
  /** The keys that have stored an intent. */
  #written: readonly EntityName[] = [];
  /** The only branch and its keys, if they commit together with the root. */
  #together: { readonly branch: Branch; readonly keys: readonly LockedKey[] } | undefined =
    undefined;
  #home: HomeKeys | undefined = undefined;

  constructor(host: Coordination, turn: Turn, ticket: Ticket, deadlineAt: number) {
    this.#host = host;
    this.#turn = turn;
    this.#deadlineAt = deadlineAt;
    turn.deadlineAt = lastDecisionAt(turn, deadlineAt);
    this.ticket = ticket;
    this.calls = new TurnCalls(host, turn, this);
    turn.ageTime = ticket.ageTime;
    turn.ageId = ticket.ageId;
    host.running.set(ticket.id, this);
  }

  get rank(): Ticket {
    return this.ticket;
  }

  /** Locks the key of a query, which has no turn in its queue. Returns false if the query must wait. */
  lockRoot(): boolean {
    const own = this.#ownKeys();
    if (own.lock(this.#turn.request.address, "shared")) return true;
    own.onLocked = this.#host.runtime.turns.park(this.#turn);
    return false;
  }

  lockNow(address: EntityAddress): boolean {
    if (this.#phase !== "calling") return false;
    const isHeld = this.#ownKeys().lock(address, "exclusive");
    if (!isHeld) this.giveWay("wound");
    return isHeld;
  }

  #ownKeys(): RootKeys {
    this.#own ??= new RootKeys(this.#host, this.#turn, this.#host.branches.of(this.ticket));
    this.calls.note(this.#own.branch.name);
    return this.#own;
  }

  run(code: () => unknown): unknown {
    const areHeld = this.#lockedFirst.map((address) => this.#ownKeys().lock(address, "exclusive"));
    return this.calls.run(areHeld.includes(false) ? () => this.#runOnceLocked(code) : code);
  }

  async #runOnceLocked(code: () => unknown): Promise<unknown> {
    const turn = this.#turn;
    const waiting = turn.beginAsk();
    await new Promise<void>((resolve) => (this.#own!.onLocked = () => turn.resume(resolve)));
    turn.endAsk(waiting);
    turn.checkActive();
    // A rival that gave way within this step would raise an error, which would count as the handler's.
    const resume = this.#host.runtime.turns.pause();
    try {
      return this.calls.runFirstStep(code);
    } finally {
      resume();
    }
  }

  /** Returns whether the attempt goes on all the same. */
  giveWay(conflict: Conflict): boolean {
    if (conflict === "loose") this.calls.doom(leftRunning());
    if (this.#isGivingWay) return false;
    if (conflict === "poll" || conflict === "loose" || this.#phase !== "calling") return true;
    this.#isGivingWay = true;
    if (conflict === "wound") this.#host.woundCount += 1;
    const { runtime } = this.#host;
    const turn = this.#turn;
    betweenTurns(runtime, () => {
      if (turn.phase !== "running" && turn.phase !== "waiting") return;
      if (conflict === "die") runtime.turns.abort(turn, mustNotWait(turn));
      else runtime.turns.restart(turn, (next) => this.#successor(next, conflict === "entangled"));
    });
    return false;
  }

  /** Passes on a probe that has met one of the attempt's locks, unless those are about to end. */
  follow(probe: Probe): Finding | Promise<Finding> {
    if (this.#isGivingWay || this.#phase !== "calling") return null;
    return this.#host.runtime.turns.deadlockDetector.followOnce(this.#turn, probe);
  }

  #successor(turn: Turn, isEntangled: boolean): Attempt {
    const run = this.ticket.run + 1;
    const id = attemptIdOf(this.ticket.transaction, run);
    const isSerial = this.ticket.isSerial || isEntangled;
    const ticket = { ...this.ticket, id, run, isSerial };
    const next = new Attempt(this.#host, turn, ticket, this.#deadlineAt);
    if (!turn.operation.isQuery)
      next.#lockedFirst = this.#own?.keys.map(({ address }) => address) ?? [];
    return next;
  }

  conclude(isSuccess: boolean): Promise<void> | undefined {
    // The turn is about to be aborted, and must not fail on its own first.
    if (this.#isGivingWay) return new Promise((resolve) => this.#turn.onRevoke(() => resolve()));
    this.#enter("preparing");
    const preparing = this.#prepareIfNeeded(isSuccess && !this.#turn.operation.isQuery);
    if (preparing !== undefined) return this.#awaitPrepared(preparing);
    this.#enter("prepared");
    return undefined;
  }

  async #awaitPrepared(preparing: Promise<void>): Promise<void> {
    try {
      await preparing;
    } catch (error) {
      throw this.#turn.letPass(error);
    }
    if (this.#phase !== "aborted") this.#enter("prepared");
  }

  #enter(next: Phase): void {
    if (!nextPhases[this.#phase].includes(next))
      assert(false, `attempt ${this.ticket.id} is ${this.#phase}, and cannot become ${next}`);
    this.#phase = next;
  }

  #prepareIfNeeded(commits: boolean): Promise<void> | undefined {
    const { branches, failure } = this.calls;
    if (commits && this.#own !== undefined) this.#detach(this.#own);
    if (branches.length === 0 || (failure !== undefined && isCutShort(failure))) return undefined;
    // A refusal rests on what was read, like a result.
    if (!commits) return this.#validate();
    const local = this.#localBranch();
    if (local === undefined) return this.#prepare();
    if (this.#findsOneCommit(local)) return undefined;
    this.#home = takeHomeKeys(local, this.#turn.request.address.partition);
    this.#forgetIfDropped(local);
    return this.#prepare();
  }

  #detach(own: RootKeys): void {
    own.detach();
    this.#forgetIfDropped(own.branch);
  }

  /** Leaves a branch out of the preparation if the root has taken all its keys. */
  #forgetIfDropped({ isDropped, name }: Branch): void {
    const { branches } = this.calls;
    if (isDropped)
      branches.splice(
        branches.findIndex(([node]) => node === name[0]),
        1,
      );
  }

  /** The attempt's branch on this node, unless it has none or has lost it. */
  #localBranch(): Branch | undefined {
    const { runtime, branches } = this.#host;
    const name = this.calls.branches.find(([node]) => node === runtime.self);
    return name && branches.find(this.ticket.id, name[1]);
  }

  #findsOneCommit(branch: Branch): boolean {
    if (this.calls.branches.length > 1) return false;
    const keys = [...branch.keys.values()];
    if (fitsOneCommit(this.#host.runtime, this.#turn, keys)) this.#together = { branch, keys };
    return this.#together !== undefined;
  }

  /** Stores all intents, and only then validates the reads. A lone branch does both in one trip. */
  async #prepare(): Promise<void> {
    const { branches } = this.calls;
    this.#seal();
    const isLone = branches.length === 1;
    const answers = await this.#askAll(branches, true, isLone ? "on disk" : "no");
    this.#written = answers.flatMap(({ written }) => written);
    const reading = branches.filter((_, at) => answers[at]!.keyCount > answers[at]!.written.length);
    if (!isLone && reading.length > 0) await this.#askAll(reading, false, "on disk");
  }

  /** Makes queries and searches wait for the keys that commit with the root, before any read lock ends (rules T3, T9). */
  #seal(): void {
    const { runtime, changes } = this.#host;
    const turn = this.#turn;
    for (const key of this.#home?.keys ?? []) {
      if (key.commits.length === 0) continue;
      this.#holdQueries(key.address.name);
      changes.drafted(key.withCommits(openLed(runtime, key.address)).entity);
    }
    if (turn.isStateless) return;
    this.#holdQueries(this.ticket.root);
    for (const { address } of this.#own?.keys ?? []) this.#holdQueries(address.name);
    for (const { draft } of [turn, ...(turn.joined ?? [])]) changes.drafted(draft!);
  }

  #holdQueries(name: EntityName): void {
    const { sealed } = this.#host;
    assert(sealed.get(name) === undefined, "T3: one root at a time prepares a key");
    sealed.set(name, []);
    this.#sealed.push(name);
  }

  async #validate(): Promise<void> {
    const isDurable = this.#turn.acks === "durable";
    await this.#askAll(this.calls.branches, false, isDurable ? "on disk" : "in memory");
    // No branch is left that would need to hear of the end.
    this.calls.branches.length = 0;
  }

  async #askAll(
    branches: readonly BranchName[],
    stores: boolean,
    validates: Preparation["validates"],
  ): Promise<Prepared[]> {
    const { requests, platform } = this.#host.runtime;
    const { inSession } = this.#turn.request.metadata;
    const timeoutMs = this.#turn.deadlineAt - platform.clock.now();
    const answers = await Promise.all(
      branches.map(([node, branch]) => {
        const preparation = { attempt: this.ticket.id, branch, stores, validates, inSession };
        return requests.ask(node, prepareRequest, preparation, { timeoutMs });
      }),
    );
    let [keyCount, bytes] = [this.#home?.keyCount ?? 0, this.#home?.bytes ?? 0];
    for (const answer of answers) {
      this.#turn.noteSeen(answer.seen);
      keyCount += answer.keyCount - answer.pageKeyCount;
      bytes += answer.bytes;
    }
    const error = excess(keyCount, bytes);
    if (error !== undefined) throw error;
    return answers;
  }

  decide(draft: Draft): Acks {
    const { runtime } = this.#host;
    const turn = this.#turn;
    const { address } = turn.request;
    this.#enter("deciding");
    assert(isStillLed(runtime, address, turn.leadership!), "T5: a root decides in its first term");
    if (this.calls.failure !== undefined) throw this.calls.failure;
    for (const key of this.#own?.keys ?? []) key.check(openLed(runtime, key.address));
    if (this.#written.length > 0) draft.writeLedger(this.ticket.id, this.#written);
    turn.deadlineAt = this.#deadlineAt;
    const acks = safeAcks(runtime, address);
    for (const key of this.#calledKeys) key.check(openLed(runtime, key.address));
    if (this.#home !== undefined) return stricterAcks(acks, this.#home.acks);
    if (this.#together === undefined) return acks;
    const { branch, keys } = this.#together;
    if (branch.isDropped || !fitsOneCommit(runtime, turn, keys)) throw locksLost();
    return stricterAcks(acks, branch.acks);
  }

  get changesOthers(): boolean {
    return this.#written.length > 0 || this.#calledKeys.some(({ isWritten }) => isWritten);
  }

  /** The called keys that commit with the root, and so have no intent. */
  get #calledKeys(): readonly LockedKey[] {
    return (this.#together ?? this.#home)?.keys ?? [];
  }

  commit(own: readonly StateCommit[], acks: Acks): boolean {
    const { runtime, changes } = this.#host;
    const turn = this.#turn;
    const writesNothing = turn.answer!.fromDedupe || turn.operation.isQuery;
    assert(this.#phase === "deciding" || writesNothing, "T5: a root commits only its decision");
    if (!turn.isStateless) changes.committing(own);
    const keys = this.#calledKeys;
    for (const key of keys) changes.committing(key.commits);
    this.#close("decided");
    const hasCommitted = commitAtOnce(runtime, turn, keys, { own, acks });
    this.#together?.branch.drop();
    return hasCommitted;
  }

  confirmed(confirmation: Confirmation, answer: (confirmation: Confirmation) => void): void {
    if (confirmation.type !== "ok" || this.#phase !== "decided") return answer(confirmation);
    if (this.#turn.answer!.fromDedupe || this.#written.length > 0)
      this.#deliver(confirmation, answer);
    else answer(confirmation);
    for (const key of this.#calledKeys) key.runAfterCommit();
  }

  /** Has the intents applied, and then answers. */
  #deliver(
    confirmation: Confirmation & { type: "ok" },
    answer: (confirmation: Confirmation) => void,
  ): void {
    const { decisions } = this.#host;
    const { address } = this.#turn.request;
    const isRetry = this.#turn.answer!.fromDedupe;
    assert(!confirmation.degraded, "T6: a decision is applied only once a majority holds it");
    const delivery = isRetry
      ? decisions.deliverAll(address)
      : decisions.deliver(address, this.ticket.id, this.#written);
    delivery.then(
      () => answer(confirmation),
      () => answer({ type: "indeterminate" }),
    );
  }

  ended(): void {
    if (this.#phase === "decided") return;
    this.#close("aborted");
    const { requests, self } = this.#host.runtime;
    const { branches, failure } = this.calls;
    // A call that has failed may not have named its branches.
    const nodes =
      failure === undefined ? branches.map(([node]) => node) : [self, ...requests.peers];
    for (const node of nodes)
      requests.ask(node, abortRequest, this.ticket.id, { timeoutMs: abortTimeoutMs }).catch(noop);
  }

  #close(phase: "decided" | "aborted"): void {
    const { running, sealed, changes } = this.#host;
    this.#enter(phase);
    running.delete(this.ticket.id);
    for (const name of this.#sealed) {
      const queries = sealed.get(name)!;
      sealed.delete(name);
      changes.dropDraft(name);
      for (const resume of queries) resume();
    }
    this.#own?.release();
    for (const key of this.#home?.keys ?? []) key.release();
  }
}

/**
 * The time by which a root must decide. It gives up a little before its caller does, who then learns
 * that nothing took effect. Sends and timers have no caller who could tell the difference.
 */
function lastDecisionAt({ request, operation }: Turn, deadlineAt: number): number {
  if (isUnattended(request) || operation.isQuery) return deadlineAt;
  return deadlineAt - answerMarginMs(deadlineAt - request.arrivedAt) / 2;
}
