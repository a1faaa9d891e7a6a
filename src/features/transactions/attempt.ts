/**
 * One run of a transaction, on the node that coordinates it.
 *
 *     calling ─▶ preparing ─▶ prepared ─▶ deciding ─▶ decided
 *        └───────────┴───────────┴───────────┴──▶ aborted
 *
 * After a conflict, a new attempt takes over the call. A retry that is answered from its call record
 * runs no handler, and goes straight to `decided`.
 */
import { stricterAcks, waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { earlierRunError } from "../../model/earlier-runs.ts";
import { noop } from "../../model/empty.ts";
import { isCutShort, type LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { TransientMap } from "../../platform/transient-map.ts";
import { leftRunning } from "../../runtime/context/open-work.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { answerMarginMs } from "../../runtime/turns/load-shedder.ts";
import type { Confirmation } from "../../runtime/turns/ports.ts";
import type { RootPart } from "../../runtime/turns/transaction-part.ts";
import { mustNotWait } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Draft } from "../../state/draft.ts";
import type { Branch } from "./branch.ts";
import { Conflicts } from "./conflicts.ts";
import { earlierRunOf } from "./earlier-runs.ts";
import { excess, locksLost } from "./failures.ts";
import { takeHomeKeys, type HomeKeys } from "./home-keys.ts";
import type { Holder } from "./key-locks.ts";
import { betweenTurns, isStillLed, openLed } from "./led-keys.ts";
import type { LockedKey } from "./locked-key.ts";
import {
  abandonRequest,
  abortRequest,
  attemptIdOf,
  dropRequest,
  prepareRequest,
  type BranchName,
  type EarlierRun,
  type Report,
  type Preparation,
  type Prepared,
  type Ticket,
} from "./messages.ts";
import type { MissedDeadlines } from "./missed-deadlines.ts";
import { commitAtOnce, fitsOneCommit } from "./one-commit.ts";
import type { OpenChanges } from "./open-changes.ts";
import { RootKeys } from "./root-keys.ts";
import type { Services } from "./services.ts";
import { guardedWritesOf, TurnCalls, type CallingPart } from "./turn-calls.ts";

export interface Coordination extends Services {
  /** The attempts that may still commit, by id. */
  readonly running: TransientMap<string, Attempt>;
  /** For each key of a root that is preparing, the functions that resume the queries which wait for it. */
  readonly sealed: TransientMap<EntityName, (() => void)[]>;
  readonly changes: OpenChanges;
  readonly missedDeadlines: MissedDeadlines;
  /** How many attempts have given way to an older one. */
  woundCount: number;
}

const abortTimeoutMs = 1_000;
/** How long a root waits for a lock if its callers hold keys, and so could be in a deadlock that no wound ends. */
const nestedWaitMsMax = 500;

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

export class Attempt implements RootPart, CallingPart, Holder {
  readonly isRoot = true;
  readonly callsPath = "";
  readonly isOfPage = false;
  readonly abandoned = [];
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
  #isWounded = false;
  /** Whether a branch has held on for long enough to ask whether the attempt still runs. */
  #isPolled = false;
  #earlierRun: EarlierRun | undefined = undefined;
  #conflicts: Conflicts | undefined = undefined;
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

  get earlierRun(): EarlierRun {
    return (this.#earlierRun ??= earlierRunOf(this.#turn));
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
    if (!isHeld) this.#giveWay("again");
    return isHeld;
  }

  #ownKeys(): RootKeys {
    this.#own ??= new RootKeys(this.#host, this.#turn, this.#host.branches.of(this.ticket));
    this.calls.note(this.#own.branch.name);
    return this.#own;
  }

  run(code: () => unknown): unknown {
    const areHeld = this.#lockedFirst.map((address) => this.#ownKeys().lock(address, "exclusive"));
    return areHeld.includes(false) ? this.#runOnceLocked(code) : this.calls.runFirstStep(code);
  }

  async #runOnceLocked(code: () => unknown): Promise<unknown> {
    const turn = this.#turn;
    await new Promise<void>((resolve) => (this.#own!.onLocked = () => turn.resume(resolve)));
    turn.checkActive();
    // A rival that gave way within this step would raise an error, which would count as the handler's.
    const resume = this.#host.runtime.turns.pause();
    try {
      return this.calls.runFirstStep(code);
    } finally {
      resume();
    }
  }

  wound(): void {
    if (this.#isWounded) return;
    this.#isWounded = true;
    this.hear("wounded");
  }

  /** Takes the report of a branch, and returns whether the attempt goes on. */
  hear(report: Report): boolean {
    if (report === "loose") this.calls.doom(leftRunning());
    this.#isPolled ||= report === "poll";
    if (this.#isGivingWay) return false;
    if (this.#phase !== "calling") return true;
    const { clock, timers } = this.#host.runtime.platform;
    const conflicts = (this.#conflicts ??= new Conflicts());
    const how = conflicts.note(report, clock.now());
    if (how === "again") this.#host.woundCount += 1;
    if (how !== undefined) this.#giveWay(how);
    else if (report === "waits" && this.#turn.isNested) {
      const timer = timers.after(
        nestedWaitMsMax,
        () => conflicts.isWaiting && this.#giveWay("die"),
      );
      this.#turn.onRevoke(() => timer.cancel());
    }
    return how === undefined;
  }

  /** Releases the attempt's locks. To `die` is to fail with `aborted`, so that the root's callers release theirs. */
  #giveWay(how: "again" | "serially" | "die"): void {
    if (this.#isGivingWay || this.#phase !== "calling") return;
    this.#isGivingWay = true;
    const { runtime } = this.#host;
    const turn = this.#turn;
    betweenTurns(runtime, () => {
      if (turn.phase !== "running" && turn.phase !== "waiting") return;
      if (how === "die") runtime.turns.abort(turn, mustNotWait(turn));
      else runtime.turns.restart(turn, (next) => this.#successor(next, how === "serially"));
    });
  }

  missedDeadline(): LatticeError | undefined {
    if (this.#phase !== "calling" || !this.calls.holdsKeys(this.#isPolled)) return undefined;
    const { runtime, missedDeadlines } = this.#host;
    const now = runtime.platform.clock.now();
    const waitedMs = this.#conflicts?.waitedMs(now) ?? 0;
    const leftMs = this.#deadlineAt - now;
    return missedDeadlines.note(this.#turn, { waitedMs, leftMs });
  }

  #successor(turn: Turn, isEntangled: boolean): Attempt {
    const run = this.ticket.run + 1;
    const id = attemptIdOf(this.ticket.transaction, run);
    const isSerial = this.ticket.isSerial || isEntangled;
    const ticket = { ...this.ticket, id, run, isSerial, guardedWrites: guardedWritesOf(turn) };
    const next = new Attempt(this.#host, turn, ticket, this.#deadlineAt);
    if (!turn.operation.isQuery)
      next.#lockedFirst = this.#own?.keys.map(({ address }) => address) ?? [];
    return next;
  }

  conclude(isSuccess: boolean): Promise<void> | undefined {
    const { calls } = this;
    const { abandoned, searched } = calls.reach;
    const reason = this.#reasonToGiveUp(isSuccess);
    if (reason !== undefined) calls.doomForGood(reason);
    const commits = isSuccess && reason === undefined && !this.#turn.operation.isQuery;
    const isReady = !commits || abandoned.length + searched.length === 0;
    return isReady
      ? this.#beginToPrepare(commits)
      : this.#settleCalls().then(() => this.#beginToPrepare(calls.failure === undefined));
  }

  /** Returns an error if no further run should follow this one. */
  #reasonToGiveUp(isSuccess: boolean): LatticeError | undefined {
    const { failure, hasTimedOutCall } = this.calls;
    if (failure === undefined && this.earlierRun === "noted") return earlierRunError();
    return !isSuccess && hasTimedOutCall ? this.missedDeadline() : undefined;
  }

  /** Takes the guards that the attempt's changes need, and has all branches undo its abandoned calls (rules T10, T12). */
  async #settleCalls(): Promise<void> {
    const { requests, platform } = this.#host.runtime;
    const { calls } = this;
    const { abandoned, branches } = calls.reach;
    const turn = this.#turn;
    try {
      await calls.lockGuardsOfChanges();
      if (abandoned.length === 0) return;
      const timeoutMs = turn.deadlineAt - platform.clock.now();
      const input = [this.ticket.id, abandoned] as const;
      const areUndone = await Promise.all(
        branches.map(([node]) => requests.ask(node, abandonRequest, input, { timeoutMs })),
      );
      if (areUndone.includes(false)) calls.doom(locksLost());
    } catch (error) {
      calls.doom(error);
    }
  }

  #beginToPrepare(commits: boolean): Promise<void> | undefined {
    if (this.#turn.isRevoked) return undefined;
    // The turn is about to be aborted, and must not fail on its own first.
    if (this.#isGivingWay) return new Promise((resolve) => this.#turn.onRevoke(() => resolve()));
    this.#enter("preparing");
    const preparing = this.#prepareIfNeeded(commits);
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
    const { failure } = this.calls;
    const { branches } = this.calls.reach;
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
    const { branches } = this.calls.reach;
    if (isDropped)
      branches.splice(
        branches.findIndex(([node]) => node === name[0]),
        1,
      );
  }

  /** The attempt's branch on this node, unless it has none or has lost it. */
  #localBranch(): Branch | undefined {
    const { runtime, branches } = this.#host;
    const name = this.calls.reach.branches.find(([node]) => node === runtime.self);
    return name && branches.find(this.ticket.id, name[1]);
  }

  #findsOneCommit(branch: Branch): boolean {
    if (this.calls.reach.branches.length > 1) return false;
    const keys = [...branch.keys.values()];
    if (fitsOneCommit(this.#host.runtime, this.#turn, keys)) this.#together = { branch, keys };
    return this.#together !== undefined;
  }

  /** Stores all intents, and only then validates the reads. A lone branch does both in one trip. */
  async #prepare(): Promise<void> {
    const { branches, changed } = this.calls.reach;
    this.#seal();
    const isOneTrip = branches.length === 1 || changed.length === 0;
    const answers = await this.#askAll(branches, true, isOneTrip ? this.#safetyOfReads : "no");
    this.#written = answers.flatMap(({ written }) => written);
    const reading = branches.filter((_, at) => answers[at]!.keyCount > answers[at]!.written.length);
    if (!isOneTrip && reading.length > 0) await this.#askAll(reading, false, this.#safetyOfReads);
  }

  /** What was read must be on disk if the answer promises that the changes are. */
  get #safetyOfReads(): Preparation["validates"] {
    return this.isRetriedSafely || waitsForDisks(this.#turn.acks) ? "on disk" : "in memory";
  }

  get isRetriedSafely(): boolean {
    return this.calls.isWrapped || this.#written.length > 0;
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
    const isOnDisk = waitsForDisks(this.#turn.acks);
    await this.#askAll(this.calls.reach.branches, false, isOnDisk ? "on disk" : "in memory");
    // No branch is left that would need to hear of the end.
    this.calls.reach.branches.length = 0;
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

  decide(draft: Draft): OwnAcks {
    const { runtime } = this.#host;
    const turn = this.#turn;
    const { address } = turn.request;
    this.#enter("deciding");
    assert(isStillLed(runtime, address, turn.leadership!), "T5: a root decides in its first term");
    if (this.calls.failure !== undefined) throw this.calls.failure;
    for (const key of this.#own?.keys ?? []) key.check(openLed(runtime, key.address));
    if (this.#written.length > 0) draft.envelope.writeLedger(this.ticket.id, this.#written);
    turn.deadlineAt = this.#deadlineAt;
    // One commit is atomic by itself, however few copies it has.
    const acks = this.isRetriedSafely ? "kept" : turn.acks;
    for (const key of this.#calledKeys) key.check(openLed(runtime, key.address));
    if (this.#home !== undefined) return stricterAcks(acks, this.#home.acks);
    if (this.#together === undefined) return acks;
    const { branch, keys } = this.#together;
    if (branch.isDropped || !fitsOneCommit(runtime, turn, keys)) throw locksLost();
    return stricterAcks(acks, branch.acks);
  }

  /** The called keys that commit with the root, and so have no intent. */
  get #calledKeys(): readonly LockedKey[] {
    return (this.#together ?? this.#home)?.keys ?? [];
  }

  commit(own: readonly StateCommit[], acks: OwnAcks): boolean {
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
    const { failure, reach } = this.calls;
    const isDecided = this.#phase === "decided";
    if (!isDecided) this.#close("aborted");
    // A call that has failed may not have named its branches.
    const knowsAll = reach.abandoned.length === 0 && (isDecided || failure === undefined);
    if (isDecided && knowsAll) return;
    const { requests, self } = this.#host.runtime;
    const nodes = knowsAll ? reach.branches.map(([node]) => node) : [self, ...requests.peers];
    const request = isDecided ? dropRequest : abortRequest;
    for (const node of nodes)
      requests.ask(node, request, this.ticket.id, { timeoutMs: abortTimeoutMs }).catch(noop);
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
