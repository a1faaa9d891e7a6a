/**
 * One run of a transaction, on the node that coordinates it.
 *
 *     calling ─▶ concluded ─▶ committing ─▶ decided
 *        └───────────┴────────────┴──▶ aborted
 *
 * After a conflict, a new attempt takes over the call. A retry that is answered from its call record
 * runs no handler, and goes straight to `decided`.
 */
import { stricterAcks, waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { earlierRunError } from "../../model/earlier-runs.ts";
import { noop } from "../../model/empty.ts";
import { isCutShort, type LatticeError } from "../../model/error.ts";
import type { TransientMap } from "../../platform/transient-map.ts";
import { leftRunning } from "../../runtime/context/open-work.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { answerMarginMs } from "../../runtime/turns/load-shedder.ts";
import type { Confirmation } from "../../runtime/turns/ports.ts";
import type { RootPart } from "../../runtime/turns/transaction-part.ts";
import { mustNotWait } from "../../runtime/turns/turn-failures.ts";
import { runsReplacedCode } from "../../runtime/turns/turn-maker.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Branch } from "./branch.ts";
import { Conflicts } from "./conflicts.ts";
import { earlierRunOf } from "./earlier-runs.ts";
import { excess, locksLost, unprepared } from "./failures.ts";
import { takeHomeKeys, type HomeKeys } from "./home-keys.ts";
import type { Holder } from "./key-locks.ts";
import { betweenTurns, isStillLed } from "./led-keys.ts";
import type { LockedKey } from "./locked-key.ts";
import { allowForMerges } from "./merged-keys.ts";
import {
  abandonRequest,
  attemptIdOf,
  loadRequest,
  type BranchName,
  type EarlierRun,
  type Report,
  type Ticket,
  type WantedKey,
} from "./messages.ts";
import type { MissedDeadlines } from "./missed-deadlines.ts";
import { commitAtOnce, fitsOneCommit } from "./one-commit.ts";
import type { OpenChanges } from "./open-changes.ts";
import { RootCommit, type Committed } from "./root-commit.ts";
import { RootKeys } from "./root-keys.ts";
import type { Services } from "./services.ts";
import { guardedWritesOf, TurnCalls, type CallingPart } from "./turn-calls.ts";

export interface Coordination extends Services {
  /** The attempts that may still commit, by id. */
  readonly running: TransientMap<string, Attempt>;
  readonly changes: OpenChanges;
  readonly missedDeadlines: MissedDeadlines;
  /** How many attempts have given way to an older one. */
  woundCount: number;
}

/** How long a root waits for a lock if its callers hold keys, and so could be in a deadlock that no wound ends. */
const nestedWaitMsMax = 500;

type Phase = "calling" | "concluded" | "committing" | "decided" | "aborted";

/** The order of a root's steps. Nothing follows its decision or its abort. */
const nextPhases: Readonly<Record<Phase, readonly Phase[]>> = {
  calling: ["concluded", "decided", "aborted"],
  concluded: ["committing", "decided", "aborted"],
  committing: ["decided", "aborted"],
  decided: [],
  aborted: [],
};

export class Attempt implements RootPart, CallingPart, Holder, Committed {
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
  branch: Branch | undefined = undefined;
  #own: RootKeys | undefined = undefined;
  /** The keys that an earlier attempt has used with `ctx.transact`, which cannot wait for a lock. */
  #lockedFirst: readonly EntityAddress[] = [];
  #isGivingWay = false;
  #isWounded = false;
  /** Whether a branch has held on for long enough to ask whether the attempt still runs. */
  #isPolled = false;
  #earlierRun: EarlierRun | undefined = undefined;
  #conflicts: Conflicts | undefined = undefined;
  /** The only branch and its keys, if they commit together with the root. */
  #together: { readonly branch: Branch; readonly keys: readonly LockedKey[] } | undefined =
    undefined;
  #home: HomeKeys | undefined = undefined;
  /** Is present if the transaction cannot commit at once. */
  #rootCommit: RootCommit | undefined = undefined;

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
    this.branch = this.#own.branch;
    this.calls.note(this.branch.name);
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
    if (runsReplacedCode(turn)) {
      // This turn is cut off, and its successor takes the code that was deployed meanwhile.
      this.#giveWay("again");
      return new Promise(noop);
    }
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
    const { abandoned, searched, branches } = calls.reach;
    const reason = this.#reasonToGiveUp(isSuccess);
    if (reason !== undefined) calls.doomForGood(reason);
    const commits = isSuccess && reason === undefined && !this.#turn.operation.isQuery;
    const mustSettle = commits && abandoned.length + searched.length > 0;
    const mustCount = isSuccess && branches.length > 1 && excessOf(branches) !== undefined;
    if (!mustSettle && !mustCount) return this.#endCalls(commits);
    return this.#settleCalls(commits, mustCount).then(() =>
      this.#endCalls(commits && calls.failure === undefined),
    );
  }

  /** Returns an error if no further run should follow this one. */
  #reasonToGiveUp(isSuccess: boolean): LatticeError | undefined {
    const { failure, hasTimedOutCall } = this.calls;
    if (failure === undefined && this.earlierRun === "noted") return earlierRunError();
    return !isSuccess && hasTimedOutCall ? this.missedDeadline() : undefined;
  }

  /**
   * Takes the guards that the attempt's changes need, has all branches undo its abandoned calls (rules T10,
   * T12), and checks its limits. The answers of its calls may have overstated what it still holds.
   */
  async #settleCalls(commits: boolean, mustCount: boolean): Promise<void> {
    const { requests, platform } = this.#host.runtime;
    const { calls } = this;
    const { abandoned, branches } = calls.reach;
    const { id } = this.ticket;
    const bounds = () => ({ timeoutMs: this.#turn.deadlineAt - platform.clock.now() });
    try {
      if (commits) await calls.lockGuardsOfChanges();
      if (commits && abandoned.length > 0) {
        const areUndone = await Promise.all(
          branches.map(([node]) => requests.ask(node, abandonRequest, [id, abandoned], bounds())),
        );
        if (areUndone.includes(false)) throw locksLost();
      }
      if (!mustCount) return;
      const loads = await Promise.all(
        branches.map(([node]) => requests.ask(node, loadRequest, id, bounds())),
      );
      calls.doom(excessOf(loads.filter((load) => load !== null)));
    } catch (error) {
      calls.doom(error);
    }
  }

  #endCalls(commits: boolean): Promise<void> | undefined {
    const turn = this.#turn;
    if (turn.isRevoked) return undefined;
    // The turn is about to be aborted, and must not fail on its own first.
    if (this.#isGivingWay) return new Promise((resolve) => turn.onRevoke(() => resolve()));
    this.#enter("concluded");
    const { failure, reach } = this.calls;
    if (commits) {
      this.#plan();
      return turn.isStateless ? this.#rootCommit?.prepareFirst() : undefined;
    }
    if (reach.branches.length === 0 || (failure !== undefined && isCutShort(failure)))
      return undefined;
    // A refusal rests on what was read, like a result.
    return this.#validate();
  }

  #enter(next: Phase): void {
    if (!nextPhases[this.#phase].includes(next))
      assert(false, `attempt ${this.ticket.id} is ${this.#phase}, and cannot become ${next}`);
    this.#phase = next;
  }

  /** Chooses how the transaction commits: at once, by the root's decision, or by that of a more wanted key. */
  #plan(): void {
    const turn = this.#turn;
    const { branches } = this.calls.reach;
    if (this.#own !== undefined) this.#detach(this.#own);
    const local = this.#localBranch();
    const own = this.#own?.keys ?? [];
    const isInLine = this.#hasLine(turn.request) || own.some(this.#hasLine);
    if (!isInLine && (branches.length === 0 || (local && this.#findsOneCommit(local)))) return;
    const decider = this.#moreWantedKey();
    if (local !== undefined && decider === undefined) {
      this.#home = takeHomeKeys(local, turn.request.address.partition);
      this.#forgetIfDropped(local);
    }
    const keys = this.#home === undefined ? own : [...own, ...this.#home.keys];
    allowForMerges(this.#host.runtime, turn);
    this.#rootCommit = new RootCommit(this.#host, turn, this, { keys, decider });
  }

  readonly #hasLine = ({ address }: { readonly address: EntityAddress }): boolean =>
    this.#host.places.find(address.name) !== undefined;

  /** Returns a changed key in another partition for which more calls wait than for the root (rule T14). */
  #moreWantedKey(): WantedKey | undefined {
    const { wanted } = this.calls.reach;
    const { isStateless, request, name } = this.#turn;
    // The record of a session's call must name the position of the decision.
    if (wanted === undefined || isStateless || this.#own || request.metadata.inSession)
      return undefined;
    const { turns, partitions } = this.#host.runtime;
    const isHome = partitions.partitionOf(wanted[0]) === request.address.partition;
    return !isHome && wanted[2] > (turns.queues.get(name)?.rivalCount ?? 0) ? wanted : undefined;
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
    if (fitsOneCommit(this.#host.runtime, this.#turn, keys) && !keys.some(this.#hasLine))
      this.#together = { branch, keys };
    return this.#together !== undefined;
  }

  /** Has all branches confirm what was read, and release it. */
  #validate(): Promise<void> {
    const { commitment } = this.#host;
    const turn = this.#turn;
    const { branches } = this.calls.reach;
    const plan = {
      attempt: this.ticket.id,
      branches,
      decider: "",
      deciderNode: "",
      isOneTrip: true,
      validation: waitsForDisks(turn.acks) ? "on disk" : "in memory",
      inSession: turn.request.metadata.inSession,
    } as const;
    return new Promise((resolve, reject) => {
      const round = commitment.roundOf(plan, {
        prepared: ({ seen }) => {
          turn.noteSeen(seen);
          // No branch is left that would need to hear of the end.
          branches.length = 0;
          resolve();
        },
        unprepared: (problem) => reject(turn.letPass(unprepared(problem))),
      });
      turn.onRevoke(() => commitment.endRound(round));
      round.begin();
    });
  }

  get isRetriedSafely(): boolean {
    return this.calls.isWrapped;
  }

  checkCommit(): OwnAcks {
    const { runtime, places } = this.#host;
    const turn = this.#turn;
    if (this.calls.failure !== undefined) throw this.calls.failure;
    if (this.#phase === "aborted") throw locksLost();
    this.#enter("committing");
    const isLed = isStillLed(runtime, turn.request.address, turn.leadership!);
    assert(isLed, "T5: a root decides in its first term");
    const acks = this.isRetriedSafely ? "kept" : turn.acks;
    if (turn.isStateless && this.#rootCommit !== undefined) this.#rootCommit.checkPrepared();
    else for (const key of this.#lockedKeys) key.check(places.open(key.address));
    if (this.#home !== undefined) return stricterAcks(acks, this.#home.acks);
    if (this.#together === undefined) return acks;
    const { branch, keys } = this.#together;
    if (branch.isDropped || !fitsOneCommit(runtime, turn, keys)) throw locksLost();
    return stricterAcks(acks, branch.acks);
  }

  /** The keys that commit with the root, or are confirmed by its position. */
  get #lockedKeys(): readonly LockedKey[] {
    return [...(this.#own?.keys ?? []), ...((this.#together ?? this.#home)?.keys ?? [])];
  }

  commit(own: readonly StateCommit[], acks: OwnAcks): boolean {
    const { runtime, changes } = this.#host;
    const turn = this.#turn;
    const writesNothing = turn.answer!.fromDedupe || turn.operation.isQuery;
    assert(this.#phase === "committing" || writesNothing, "T5: a root commits only at its end");
    if (this.#rootCommit !== undefined) {
      this.#rootCommit.commit(own, acks);
      return true;
    }
    if (!turn.isStateless) changes.committing(own);
    const keys = this.#together?.keys ?? [];
    for (const key of keys) changes.committing(key.commits);
    turn.deadlineAt = this.#deadlineAt;
    this.close("decided");
    const hasCommitted = commitAtOnce(runtime, turn, keys, { own, acks });
    this.#together?.branch.drop();
    return hasCommitted;
  }

  confirmed({ type }: Confirmation): void {
    if (type === "ok" && this.#phase === "decided")
      for (const key of this.#together?.keys ?? []) key.runAfterCommit();
  }

  expireCommit(): "undone" | "later" | "unknown" {
    if (this.#rootCommit?.giveUp() === true) return "undone";
    if (this.#phase !== "decided" || this.#turn.deadlineAt >= this.#deadlineAt) return "unknown";
    this.#turn.deadlineAt = this.#deadlineAt;
    return "later";
  }

  ended(): void {
    const rootCommit = this.#rootCommit;
    if (this.#phase === "decided" || this.#phase === "aborted") return;
    if (rootCommit?.isUnderWay === true) {
      // Others may have built on the commits, so a caller that leaves does not undo them.
      const { scheduler, platform } = this.#host.runtime;
      scheduler.after(this.#turn.deadlineAt - platform.clock.now(), () => rootCommit.giveUp());
    } else if (rootCommit?.giveUp() !== true) this.close("aborted");
  }

  close(outcome: "decided" | "aborted"): void {
    const { running, commitment, runtime } = this.#host;
    const { failure, reach } = this.calls;
    const isDecided = outcome === "decided";
    const attempt = this.ticket.id;
    this.#enter(outcome);
    running.delete(attempt);
    this.#own?.release();
    for (const key of this.#home?.keys ?? []) key.release();
    // A call that has failed may not have named its branches.
    const knowsAll = reach.abandoned.length === 0 && (isDecided || failure === undefined);
    if (isDecided && knowsAll) return;
    const { requests, self } = runtime;
    const others = knowsAll ? reach.branches.map(([node]) => node) : requests.peers;
    const step = { type: isDecided ? "drop" : "abort", attempt } as const;
    for (const node of new Set([self, ...others])) commitment.queue.send(node, step);
  }
}

/** The error for an attempt whose branches together are above a limit, if they are. */
function excessOf(branches: readonly BranchName[]): LatticeError | undefined {
  let [keyCount, bytes] = [0, 0];
  for (const branch of branches) {
    keyCount += branch[2] ?? 0;
    bytes += branch[3] ?? 0;
  }
  return excess(keyCount, bytes);
}

/**
 * The time by which a root must decide. It gives up a little before its caller does, who then learns
 * that nothing took effect. Sends and timers have no caller who could tell the difference.
 */
function lastDecisionAt({ request, operation }: Turn, deadlineAt: number): number {
  if (isUnattended(request) || operation.isQuery) return deadlineAt;
  return deadlineAt - answerMarginMs(deadlineAt - request.arrivedAt) / 2;
}
