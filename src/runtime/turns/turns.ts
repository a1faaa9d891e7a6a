/**
 * Schedules all function calls on this node. Handlers run one at a time per entity, in order of
 * arrival; queries take no lock.
 *
 *     submit ─▶ backlog ─▶ queue of its entity ─▶ run ─▶ replicate ─▶ settle
 *
 * `turn-runner.ts` runs a turn, and `turn-answers.ts` waits for its copies.
 *
 * A call runs at once unless another is running synchronously, turns are paused, or they have spent
 * their slice of the event loop. Then it waits in the backlog (`backlog.ts`), and is refused if it
 * cannot begin in time (`load-shedder.ts`).
 *
 * An entity has a queue only while a turn holds it, so a synchronous handler costs one map lookup.
 * A call that is sent twice waits behind its first attempt and is then answered from the dedupe
 * table.
 */
import type { Trace } from "../../definition/contexts.ts";
import { LatticeError, ofCall } from "../../model/error.ts";
import { callId, type EntityName, type PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { memoryShares } from "../../model/memory-shares.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Draft } from "../../state/draft.ts";
import type { HookLists } from "../hooks.ts";
import { largeResultBytes, TurnMeter } from "../metering/turn-meter.ts";
import { needsKey, type RegisteredOperation } from "../registry/registry.ts";
import { TimeSlice } from "../scheduler/time-slice.ts";
import { AsyncCost } from "./async-cost.ts";
import { Backlog, heapBytesOf, type OwnShare } from "./backlog.ts";
import { reentry, tooDeep } from "./call-chain.ts";
import { OrderKeeper } from "./call-order.ts";
import type { EntityAddress } from "./entity-address.ts";
import { EntityQueue } from "./entity-queue.ts";
import { FetchWaits } from "./fetch-waits.ts";
import { isWaitingRoot, KeyLoadShedder } from "./key-load-shedder.ts";
import { allowedMsOf, mayHaveRun, mayShed, LoadShedder } from "./load-shedder.ts";
import { OpenTurns } from "./open-turns.ts";
import { OutcomeCounts } from "./outcome-counts.ts";
import type { Confirmation, Store, TurnOutcome } from "./ports.ts";
import { endRun } from "./run-ending.ts";
import { StatelessStore } from "./stateless-store.ts";
import type { RootPart, TransactionPart } from "./transaction-part.ts";
import type { TurnEnds } from "./turn-answers.ts";
import * as failures from "./turn-failures.ts";
import { failed, named } from "./turn-failures.ts";
import { runsReplacedCode, TurnMaker } from "./turn-maker.ts";
import {
  isPartOfCall,
  isUnattended,
  ownTurn,
  resultBytesOf,
  type OwnTurn,
  type Prelude,
  type QuerySeries,
  type SubmittedTurn,
  type TurnRequest,
} from "./turn-request.ts";
import { TurnRunner } from "./turn-runner.ts";
import type { TurnServices } from "./turn-services.ts";
import { RecordedSpan, spanBelow } from "./turn-span.ts";
import { Turn, type TurnWatcher } from "./turn.ts";

/** How long a node with a full backlog works without yielding before it refuses clients' calls. */
const fullSliceMsMax = 250;

export class Turns implements TurnWatcher, TurnEnds {
  readonly meter: TurnMeter;
  readonly outcomes: OutcomeCounts;
  readonly maker: TurnMaker;
  /** The queues of the entities that an asynchronous turn or a transaction holds. Other entities have none. */
  readonly queues = new TransientMap<EntityName, EntityQueue>();
  /** Whether calls are refused as on a stopped node, unless they are part of work that has begun. */
  refusesCalls = false;
  /** Is offered every outcome. If it returns true, it must pass one to `request.settle` itself. */
  holdsAnswer: ((turn: Turn, outcome: TurnOutcome) => boolean) | undefined = undefined;
  readonly #services: TurnServices;
  readonly #hooks: HookLists;
  readonly #runner: TurnRunner;
  readonly #statelessRunner: TurnRunner;
  /** Runs the turns that are called within transactions. It is made on first use. */
  #partRunner: TurnRunner | undefined = undefined;
  /** Runs the turns that are roots from their beginning. It is made on first use. */
  #rootRunner: TurnRunner | undefined = undefined;
  readonly #open: OpenTurns;
  #inFlightCount = 0;
  /** Whether new turns must wait, because a turn is running synchronously or turns are paused. */
  #isBusy = false;
  #isStopped = false;
  #pauseCount = 0;
  readonly #slice: TimeSlice;
  readonly #backlog = new Backlog();
  readonly #fetchWaits: FetchWaits;
  readonly #shedder = new LoadShedder();
  readonly #order = new OrderKeeper();
  readonly #asyncCosts = new WeakMap<RegisteredOperation, AsyncCost>();

  constructor(services: TurnServices, hooks: HookLists) {
    this.#services = services;
    this.#hooks = hooks;
    const { clock, timers } = services.platform;
    this.maker = new TurnMaker(services, hooks, this);
    this.#open = new OpenTurns(services.platform, this.#shedder);
    const onOpened = (): void => {
      for (const beforeTurns of hooks.beforeTurns) beforeTurns();
    };
    this.#slice = new TimeSlice(clock, timers, () => this.#takeUp(), {
      onOpened,
      matchesOthers: true,
    });
    this.#fetchWaits = new FetchWaits(services.store, {
      held: (turn) => this.#open.watchWaiting(turn, this.#now()),
      released: (turns) => {
        for (const turn of turns) this.#backlog.add(turn);
        this.#takeUpIfFree();
      },
    });
    this.#runner = this.#runnerOn(services.store);
    this.#statelessRunner = this.#runnerOn(new StatelessStore(services.store));
    this.meter = new TurnMeter(services, hooks);
    this.outcomes = new OutcomeCounts(this.meter, clock);
  }

  #runnerOn(store: Store): TurnRunner {
    const services = store === this.#services.store ? this.#services : { ...this.#services, store };
    return new TurnRunner(services, this.#hooks, this, this.#order);
  }

  #runnerOf(turn: Turn): TurnRunner {
    const isRoot = turn.part?.isRoot;
    if (turn.isStateless && (isRoot === false || !needsKey(turn.operation)))
      return this.#statelessRunner;
    if (isRoot === undefined) return this.#runner;
    const { store, rootStore } = this.#hooks.transactor!;
    return isRoot
      ? (this.#rootRunner ??= this.#runnerOn(rootStore))
      : (this.#partRunner ??= this.#runnerOn(store));
  }

  readonly spanBelow = (parent: string): Trace => spanBelow(parent, this.#services);

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** The number of unanswered calls, including queries. */
  get inFlightCount(): number {
    return this.#inFlightCount;
  }

  /** The number of unanswered calls that still wait for the event loop. */
  get backlogCount(): number {
    return this.#backlog.turnCount;
  }

  /** The number of unanswered calls outside the backlog, which `callsPerNodeMax` limits. */
  get placedCount(): number {
    return this.#inFlightCount - this.#backlog.turnCount;
  }

  /** The unanswered turns that could not finish synchronously. */
  get open(): readonly object[] {
    return this.#open.values();
  }

  /** The number of turns that are queued for the entity `name` or running asynchronously on it. */
  queuedCount(name: EntityName): number {
    const queue = this.queues.get(name);
    return queue === undefined ? 0 : queue.waitingCount + (queue.isHeld ? 1 : 0);
  }

  /** Whether a handler that began before a deploy may still change a key of this partition. */
  hasReplacedHandler(functionName: string, partition: PartitionId): boolean {
    const isThere = (address: EntityAddress): boolean =>
      address.partition === partition && address.functionName === functionName;
    const locks = this.queues.values().flatMap((queue) => queue.locks?.held ?? []);
    if (locks.some((lock) => isThere(lock.address) && lock.hasReplacedCode)) return true;
    if (this.#hooks.transactor?.holdsReplacedCode(functionName, partition) === true) return true;
    return this.#open
      .values()
      .some(
        (turn) =>
          isThere(turn.request.address) &&
          turn.phase !== "waiting" &&
          !turn.operation.isQuery &&
          runsReplacedCode(turn),
      );
  }

  /**
   * Submits a call to be run. Passes its outcome to `request.settle` exactly once, possibly before
   * this returns.
   * @param partOf makes the turn a part of a transaction
   */
  submit(request: TurnRequest, partOf?: (turn: Turn) => TransactionPart): SubmittedTurn {
    const operation = this.maker.operationOf(request);
    if (operation instanceof LatticeError) return refuse(request, operation);
    const turn = this.maker.turnOf(request, operation);
    if (partOf !== undefined) turn.part = partOf(turn);
    const refusal = this.#admission(turn);
    if (refusal !== undefined) {
      turn.enter("settled");
      this.#order.failed(turn, refusal);
      request.settle(named(turn, failed(refusal)));
      return turn;
    }
    this.#enlist(turn);
    this.#arrive(turn);
    return turn;
  }

  /** Submits a call that the node itself makes. Only the function's own deadline applies. */
  submitOwn(call: Omit<OwnTurn, "arrivedAt" | "deadlineAt">): SubmittedTurn {
    // V8 is many times slower at adding properties after a spread than before it.
    return this.submit(ownTurn({ arrivedAt: this.#now(), deadlineAt: Infinity, ...call }));
  }

  #enlist(turn: Turn): void {
    this.#inFlightCount += 1;
    const { tracer } = this.#services.platform;
    if (tracer !== undefined && !turn.operation.isInternal)
      turn.record(new RecordedSpan(tracer, turn.request, turn.request.metadata.trace));
  }

  /**
   * Commits an internal change to an entity. It is queued like a handler call, but is exempt from
   * all limits, because no caller waits for it. `change` must not use the draft after it returns.
   */
  runInternal(
    address: EntityAddress,
    change: (draft: Draft) => void,
    done: (outcome: TurnOutcome) => void,
  ): void {
    const turn = this.maker.internalTurn(address, change, done);
    this.#inFlightCount += 1;
    if (this.#isStopped) this.settle(turn, failed(failures.stopped(turn)));
    else this.#arrive(turn);
  }

  /**
   * Does a short piece of the node's own work between turns, possibly at once. While calls wait, the
   * backlog limits the share's time.
   */
  runInShare(share: OwnShare, work: () => void): void {
    this.#backlog.addOwn(share, work);
    this.#takeUpIfFree();
  }

  /**
   * Stops turns from beginning or committing; they wait. If this is called inside a turn, it takes
   * effect after that turn.
   * @returns a function that resumes turns, which must be called once, and soon
   */
  pause(): () => void {
    this.#pauseCount += 1;
    this.#isBusy = true;
    return () => {
      if (--this.#pauseCount === 0) this.#takeUp();
    };
  }

  /**
   * Stops and fails all unsettled turns. Waiting and running turns have no effect; those awaiting
   * confirmation from replicas have an unknown outcome.
   */
  stop(): void {
    this.#isStopped = true;
    const open = this.#open.values().sort((a, b) => a.openId - b.openId);
    // Waiting turns first, because they would start when running ones are aborted.
    for (const turn of open) {
      if (turn.phase === "waiting") this.#cutOff(turn, failures.stopped(turn));
    }
    for (const turn of open) {
      if (turn.phase === "running") this.#cutOff(turn, failures.stopped(turn));
      else if (turn.phase === "confirming") {
        this.settle(turn, failed(failures.unconfirmed(turn)));
      }
    }
    this.#open.cancelAllDeadlines();
  }

  confirmed(turn: Turn, confirmation: Confirmation): void {
    if (confirmation.type === "undone")
      return this.#undone(turn, failures.undone(turn, confirmation.error));
    this.#runner.answers.confirmed(turn, confirmation);
    const { part } = turn;
    if (part?.isRoot === true) part.confirmed(confirmation);
  }

  /** Fails a turn that has run, and whose commit will never take effect. */
  #undone(turn: Turn, error: LatticeError): void {
    this.#order.undone(turn);
    if (turn.phase === "confirming") this.settle(turn, failed(error));
  }

  /** Ends a turn with an error, unless it has committed or ended already. */
  abort(turn: Turn, error: LatticeError): void {
    if (turn.phase === "waiting" || turn.phase === "running") this.#cutOff(turn, error);
  }

  /** Aborts the root of a transaction, and gives its call to a new turn, which keeps its place. */
  restart(turn: Turn, partOf: (next: Turn) => TransactionPart): void {
    const next = new Turn(turn.request, turn.operation, turn, this);
    next.part = partOf(next);
    turn.successor = next;
    this.outcomes.abortedCount += 1;
    this.#enlist(next);
    if (turn.isExclusive) this.requeue(next);
    this.#cutOff(turn, failures.mustNotWait(turn));
    if (!turn.isExclusive) this.#postpone(next, this.#now());
  }

  promote(turn: Turn): void {
    this.#hooks.transactor!.promote(turn);
    // A root has an earlier deadline, and can be wounded.
    const queue = this.queues.get(turn.queueName);
    if (queue?.running !== turn) return;
    this.#open.watch(turn, this.#now());
    this.#review(queue);
  }

  /** Makes a turn that has arrived wait for `placeHeld`. */
  holdBack(turn: Turn): void {
    this.#open.watchWaiting(turn, this.#now());
  }

  placeHeld(turn: Turn): void {
    this.#placeLate(turn, this.#now());
  }

  /** Puts a turn that was about to run back at the front of its queue, which must be held. */
  requeue(turn: Turn): void {
    this.park(turn);
    this.queues.get(turn.queueName)!.pushFirst(turn);
  }

  /** Makes a turn that was about to run wait, until the returned function is called. */
  park(turn: Turn): () => void {
    const now = this.#now();
    this.meter.pause(turn, now);
    turn.enter("waiting");
    this.#open.watch(turn, now);
    return () =>
      this.soon(turn, () => {
        if (turn.phase === "waiting") this.#begin(turn, undefined, this.#now());
      });
  }

  /** Does some work in a turn's share of the time when no turn is running, possibly at once. */
  soon(turn: Turn, work: () => void): void {
    this.#backlog.addRest(turn, work);
    this.#takeUpIfFree();
  }

  cancelled(turn: Turn): void {
    if (turn.phase === "confirming") {
      const error = failures.turnError(turn, "cancelled", "it ran; it may or may not stay", {
        indeterminate: !turn.operation.isQuery,
      });
      this.settle(turn, failed(error));
    } else {
      this.#cutOff(turn, failures.cancelled(turn));
    }
  }

  expired(turn: Turn): void {
    if (turn.phase === "waiting") this.#cutOff(turn, this.#overdue(turn, this.#now()));
    else if (turn.phase === "running") this.#endOverdue(turn);
    else if (turn.operation.isQuery) {
      this.settle(turn, failed(failures.unstableAnswer(turn, "not confirmed in time")));
    } else if (turn.part?.isRoot === true) this.#expireCommit(turn, turn.part);
    else this.settle(turn, failed(failures.unconfirmed(turn)));
  }

  #expireCommit(turn: Turn, root: RootPart): void {
    // The caller must hear of an undone commit before its later calls get the key.
    const resume = this.pause();
    const fate = root.expireCommit();
    if (fate === "later") this.#open.watch(turn, this.#now());
    else if (fate === "undone") this.#undone(turn, failures.undecided(turn));
    else this.settle(turn, failed(failures.unconfirmed(turn)));
    resume();
  }

  #endOverdue(turn: Turn): void {
    const error = turn.part?.isRoot === true ? turn.part.missedDeadline() : undefined;
    if (error === undefined) return this.#cutOff(turn, failures.expired(turn));
    turn.revoke(error);
    // It takes a moment to confirm the failure.
    turn.deadlineAt = this.#now() + limits.deadlineMsDefault;
    this.#enter(turn, () => this.#runnerOf(turn).fail(turn, turn.refuse(error)));
  }

  isConfirming(turn: Turn): void {
    const now = this.#now();
    this.meter.pause(turn, now);
    turn.span?.waitsForCopies();
    this.#open.watch(turn, now);
  }

  resume(turn: Turn, goOn: () => void): void {
    const now = this.#now();
    if (turn.isRevoked) goOn();
    else if (!this.#slice.isSpent(now)) this.#resumeNow(turn, goOn, now);
    else this.#backlog.addRest(turn, () => this.#resumeNow(turn, goOn, this.#now()));
  }

  #resumeNow(turn: Turn, goOn: () => void, now: number): void {
    this.#slice.reserve(this.#asyncCostOf(turn).resumed, now);
    goOn();
  }

  #asyncCostOf({ operation }: Turn): AsyncCost {
    let cost = this.#asyncCosts.get(operation);
    if (cost === undefined) this.#asyncCosts.set(operation, (cost = new AsyncCost()));
    return cost;
  }

  runFirst(turn: Turn, { call, failure }: Prelude): void {
    const now = this.#now();
    this.meter.pause(turn, now);
    const { address } = turn.request;
    const queue = this.queues.get(turn.queueName) ?? new EntityQueue(turn.name);
    this.queues.set(turn.name, queue);
    turn.waitForPrelude();
    queue.pushFirst(turn);
    this.#open.watch(turn, now);
    const settle = (outcome: TurnOutcome): void => {
      if (outcome.type === "ok" || turn.phase !== "waiting") return;
      this.#cutOff(turn, failure(outcome));
    };
    const request = ownTurn({ ...call, address, arrivedAt: now, deadlineAt: Infinity, settle });
    const first = this.maker.turnOf(
      request,
      turn.operation.function.operations.get(call.operation)!,
    );
    this.#enlist(first);
    this.#beginInConfirmedTerm(first, queue);
  }

  /** Holds a key for a turn, and begins that once a majority has confirmed that this node leads it. */
  #beginInConfirmedTerm(turn: Turn, queue: EntityQueue): void {
    const { store } = this.#services;
    const { address } = turn.request;
    queue.running = turn;
    this.#open.watch(turn, this.#now());
    const goOn = ({ type }: Confirmation): void => {
      if (turn.phase !== "waiting") return;
      if (type !== "ok") return this.#cutOff(turn, failures.termUnconfirmed(turn));
      queue.running = undefined;
      this.#begin(turn, queue, this.#now());
      this.#release(queue, address.functionName);
    };
    store.confirmTerm(address, "majority", {
      confirmed: (end) => this.soon(turn, () => goOn(end)),
    });
  }

  #admission(turn: Turn): LatticeError | undefined {
    const { chain } = turn.request.metadata;
    if (this.#isStopped) return failures.stopped(turn);
    if (this.refusesCalls && !isUnattended(turn.request) && !isPartOfCall(turn.request))
      return failures.stopped(turn);
    if (this.placedCount >= limits.callsPerNodeMax) return failures.nodeOverloaded(turn);
    if (turn.deadlineAt <= turn.request.arrivedAt) return failures.expired(turn);
    if (chain.length === 0) return undefined;
    if (chain.length > limits.callDepthMax) return tooDeep(turn.label);
    return chain.includes(turn.name) ? reentry(turn.name, chain) : undefined;
  }

  #arrive(turn: Turn): void {
    if (this.#fetchWaits.hold(turn)) return;
    const { arrivedAt } = turn.request;
    // Calls that arrive together share `arrivedAt`, but the meter has read the clock since.
    const now = Math.max(arrivedAt, this.meter.freeAt);
    if (this.#isBusy || this.#isOutOfTime(turn, now)) {
      this.#postpone(turn, now);
      return;
    }
    this.#isBusy = true;
    try {
      this.#place(turn, arrivedAt);
    } finally {
      this.#takeUp();
    }
  }

  /** Whether a turn may not begin now, although no other is running. */
  #isOutOfTime(turn: Turn, now: number): boolean {
    if (this.#slice.isSpent(now) || this.#backlog.isHeld(turn)) return true;
    // Opening the slice may have paused turns.
    return this.#pauseCount > 0 || now >= turn.deadlineAt;
  }

  /** Puts a turn into the backlog, unless it is clear already that it cannot begin in time. */
  #postpone(turn: Turn, now: number): void {
    this.meter.endGroup();
    const refusal = mayShed(turn) ? this.#backlogRefusal(turn, now) : undefined;
    if (refusal !== undefined) {
      this.settle(turn, failed(refusal));
      return;
    }
    this.#open.watchWaiting(turn, now);
    this.#backlog.add(turn);
    if (!this.#isBusy) this.#takeUp();
  }

  #backlogRefusal(turn: Turn, now: number): LatticeError | undefined {
    const hasNoRoom = this.#isFull(heapBytesOf(turn)) && !this.#mayMakeRoom(turn, now);
    const isHopeless = this.#shedder.isHopeless(turn, this.#backlog.expectedWaitMs(turn));
    return hasNoRoom || isHopeless ? this.#shed(turn, now) : undefined;
  }

  #mayMakeRoom(turn: Turn, now: number): boolean {
    if (this.#pauseCount > 0 || this.#backlog.isHeld(turn)) return false;
    return turn.request.isRemote !== true || now - this.#slice.open(now) <= fullSliceMsMax;
  }

  #isFull(moreBytes = 0): boolean {
    const bytesMax = memoryShares.backlog * this.#services.platform.heapBytesMax;
    return this.#backlog.heapBytes + moreBytes > bytesMax;
  }

  #takeUpIfFree(): void {
    if (!this.#isBusy && !this.#isStopped) this.#takeUp();
  }

  /** Works on the backlog until it is empty, the slice is spent or turns are paused. */
  #takeUp(): void {
    this.#isBusy = true;
    try {
      if (this.#backlog.isEmpty) return;
      for (let now = this.#now(); this.#mayGoOn(now);) now = this.#runNext(now);
    } catch (error) {
      // A defect in one piece of work must not strand the rest.
      this.#slice.end();
      throw error;
    } finally {
      this.#isBusy = this.#pauseCount > 0;
    }
  }

  #mayGoOn(now: number): boolean {
    if (this.#pauseCount > 0 || this.#backlog.isEmpty) return false;
    // A full backlog is worked off without yielding, which slows down whoever fills it.
    return (!this.#slice.isSpent(now) || this.#isFull()) && this.#pauseCount === 0;
  }

  /** Does the next piece of work of the backlog, and returns the time after it. */
  #runNext(now: number): number {
    const { reservedMs } = this.#slice;
    const work = this.#backlog.take(now);
    if (work instanceof Turn) this.#placeLate(work, now);
    else if (work instanceof EntityQueue) this.#runQueue(work, now);
    else work();
    const endedAt = this.meter.freeAt > now ? this.meter.freeAt : this.#now();
    this.#backlog.charge(endedAt - now + this.#slice.reservedMs - reservedMs);
    return endedAt;
  }

  #placeLate(turn: Turn, now: number): void {
    const { request } = turn;
    const lastAt = isUnattended(request) ? request.deadlineAt : this.#shedder.lastStartAt(turn);
    if (now >= lastAt) this.settle(turn, failed(this.#overdue(turn, now)));
    else if (this.placedCount > limits.callsPerNodeMax && mayShed(turn)) {
      this.settle(turn, failed(failures.nodeOverloaded(turn)));
    } else {
      this.#place(turn, now);
      // The key's handler can go on only after this slice, which would first fill up its queue.
      if (turn.isQueued && this.placedCount > limits.entityQueueMax / 2) this.#slice.end();
    }
  }

  /** Returns the error for a turn that has waited too long to begin. */
  #overdue(turn: Turn, now: number): LatticeError {
    if (!mayShed(turn)) return failures.expired(turn);
    this.#backlog.noteOverdue(turn);
    this.queues.get(turn.queueName)?.shedder?.noteLate(allowedMsOf(turn));
    return this.#shed(turn, now);
  }

  #shed(turn: Turn, now: number): LatticeError {
    this.#shedder.noteShed(turn, now);
    const queue = this.queues.get(turn.queueName);
    const hasRun = mayHaveRun(turn, queue?.running, this.#services.store);
    return failures.shed(turn, now, hasRun, queue?.line?.isStuck === true);
  }

  /** Runs a turn, or queues it if its entity is busy. */
  #place(turn: Turn, now: number): void {
    if (this.#hooks.transactor?.lines.hold(turn) === true) return;
    const mayWait = this.queues.size > 0 && turn.isExclusive;
    const queue = mayWait ? this.queues.get(turn.queueName) : undefined;
    if (
      queue === undefined ||
      (turn.operation.passesIntents === true && queue.line?.hasLedgerIntent === true)
    ) {
      this.#beginUnlessMoving(turn, undefined, now);
      if (turn.operation.isQuery && turn.request.series) this.#runSeries(turn, turn.request.series);
    } else this.#queueUp(turn, queue);
  }

  #queueUp(turn: Turn, queue: EntityQueue): void {
    const refusal = this.#waitRefusal(turn, queue);
    if (refusal !== undefined) {
      this.settle(turn, failed(refusal));
      return;
    }
    queue.push(turn);
    this.#open.watch(turn, this.#now());
    if (queue.line !== undefined && queue.waitingCount === 1)
      this.#release(queue, turn.request.address.functionName);
  }

  /** Runs the queries that follow `first` in one pass. Only those that cannot run now are scheduled. */
  #runSeries(first: Turn, series: QuerySeries): void {
    this.meter.beginFrame();
    for (let request = series.next(); request !== undefined; request = series.next()) {
      const turn = new Turn(request, first.operation, first, this);
      const now = Math.max(request.arrivedAt, this.meter.freeAt);
      this.#enlist(turn);
      if (this.#isStopped) this.settle(turn, failed(failures.stopped(turn)));
      else if (this.placedCount > limits.callsPerNodeMax)
        this.settle(turn, failed(failures.nodeOverloaded(turn)));
      else if (!this.#fetchWaits.hold(turn)) {
        if (this.#backlog.hasCallFor(turn.name) || this.#isOutOfTime(turn, now))
          this.#postpone(turn, now);
        else this.#beginUnlessMoving(turn, undefined, now);
      }
      if (turn.phase !== "settled") series.waits(turn);
    }
    this.meter.endFrame();
  }

  #waitRefusal(turn: Turn, queue: EntityQueue): LatticeError | undefined {
    // The caller of a nested one holds a key, and no lock tells of this wait.
    if (turn.operation.isInternal) return turn.isNested ? failures.mustNotWait(turn) : undefined;
    if (queue.waitingCount >= limits.entityQueueMax) return failures.entityOverloaded(turn);
    if (isWaitingRoot(turn)) {
      const allowedMs = allowedMsOf(turn);
      if ((queue.shedder ??= new KeyLoadShedder()).isHopeless(allowedMs, queue.callCount))
        return this.#shed(turn, this.#now());
    }
    return undefined;
  }

  /**
   * Begins a turn, or tells the caller to retry if the turn would delay its partition's move to
   * another node. A nested call always begins, because the move may be waiting for the handler that
   * made the call.
   */
  #beginUnlessMoving(turn: Turn, queue: EntityQueue | undefined, now: number): void {
    const { request, operation } = turn;
    const deadlineAt = isUnattended(request) ? Infinity : turn.deadlineAt;
    const { partition } = request.address;
    const retryAfterMs = this.#services.moves?.retryAfterMs(partition, operation, deadlineAt) ?? 0;
    if (retryAfterMs === 0 || turn.isNested || turn.isCalledPart) {
      this.#begin(turn, queue, now);
      return;
    }
    // Not metered: the call comes again, and has not failed.
    this.#report(turn, failed(failures.moving(turn, retryAfterMs)));
  }

  /** Starts a turn; `queue` is that of its entity, if there is one. */
  #begin(turn: Turn, queue: EntityQueue | undefined, now: number): void {
    if (runsReplacedCode(turn) && !this.maker.takeCurrentCode(turn)) {
      // The retry passes all checks anew, and so a timer waits for its handler, for example.
      this.settle(turn, failed(failures.redefined(turn)));
      return;
    }
    const { request, operation } = turn;
    if (isUnattended(request)) {
      turn.deadlineAt = Math.min(request.deadlineAt, now + operation.function.settings.deadlineMs);
    }
    if (queue?.line !== undefined) this.#hooks.transactor!.follow(turn);
    this.meter.begin(turn, now);
    const runner = this.#runnerOf(turn);
    const promise = runner.begin(turn, now);
    if (promise === undefined) return;
    const pausedAt = this.#now();
    this.meter.pause(turn, pausedAt);
    this.#leaveTimeFor(turn, pausedAt);
    if (turn.part?.isRoot === true) this.#hooks.transactor!.lines.began(turn);
    if (runner !== this.#statelessRunner)
      this.#services.moves?.began(request.address.partition, turn, operation);
    if (turn.isExclusive) this.#holdEntity(turn, queue);
    this.#open.watch(turn, pausedAt);
    const complete = (result: unknown): void =>
      this.#enter(turn, () => runner.complete(turn, result));
    const fail = (error: unknown): void => this.#enter(turn, () => runner.fail(turn, error));
    promise.then(
      (result) =>
        turn.hasOpenWork ? endRun(turn, true, result).then(complete, fail) : complete(result),
      (error: unknown) =>
        turn.part === undefined ? fail(error) : endRun(turn, false, error).catch(fail),
    );
  }

  /** Leaves time for the rest of an asynchronous turn that has just begun. */
  #leaveTimeFor(turn: Turn, now: number): void {
    const cost = this.#asyncCostOf(turn);
    this.#slice.reserve(cost.begun, now);
    const waitMs = cost.began(now);
    if (waitMs === 0) return;
    const release = this.#backlog.hold(turn);
    this.#services.platform.timers.after(waitMs, () => {
      release();
      this.#takeUp();
    });
  }

  #holdEntity(turn: Turn, existing: EntityQueue | undefined): void {
    const queue = existing ?? new EntityQueue(turn.queueName);
    queue.running = turn;
    if (existing === undefined) this.queues.set(queue.name, queue);
    this.#review(queue);
  }

  #review(queue: EntityQueue): void {
    if (queue.locks !== undefined) this.#hooks.transactor!.review(queue);
  }

  /** Lets the next turn or transaction have an entity that has lost a lock. */
  unlocked(queue: EntityQueue, functionName: string): void {
    this.#release(queue, functionName);
    this.#takeUpIfFree();
  }

  /** Continues a turn whose promise settled, and then runs those that waited for its entity. */
  #enter(turn: Turn, goOn: () => void): void {
    if (turn.phase !== "running") return;
    if (this.#pauseCount > 0) {
      this.#backlog.addRest(turn, () => this.#continue(turn, goOn));
      return;
    }
    this.#isBusy = true;
    try {
      this.#continue(turn, goOn);
    } finally {
      this.#takeUp();
    }
  }

  #continue(turn: Turn, goOn: () => void): void {
    if (turn.phase !== "running") return;
    this.#open.cancelDeadline(turn);
    const now = this.#now();
    this.#asyncCostOf(turn).ended(now, this.#slice.open(now), this.meter.freeAt);
    this.meter.begin(turn, now);
    try {
      goOn();
    } finally {
      this.#free(turn);
    }
  }

  /** Releases the entity and its partition, if `turn` holds them. */
  #free(turn: Turn): void {
    this.#services.moves?.ended(turn.request.address.partition, turn);
    this.#freeEntity(turn);
    if (turn.part?.isRoot === true) this.#hooks.transactor!.lines.ended(turn);
  }

  #freeEntity(turn: Turn): void {
    const queue = this.queues.get(turn.queueName);
    if (queue?.running !== turn) return;
    queue.running = undefined;
    queue.shedder?.noteReleased(turn.deadlineAt, allowedMsOf(turn), this.#now());
    this.#release(queue, turn.request.address.functionName);
  }

  /** Lets the next turn or transaction have an entity, unless one holds it. */
  #release(queue: EntityQueue, functionName: string): void {
    this.#review(queue);
    if (queue.isBlocked) return;
    if (queue.waitingCount > 0) this.#backlog.addReleased(queue, functionName);
    else this.#forget(queue);
  }

  #forget(queue: EntityQueue): void {
    if (queue.line === undefined && this.queues.get(queue.name) === queue)
      this.queues.delete(queue.name);
  }

  /** Refuses the roots that come too late. The turn that is then the first may have to wait for the line. */
  #mayRunAfterShedding(queue: EntityQueue, now: number): boolean {
    for (const late of queue.shedder!.lateRoots(queue, now))
      this.#cutOff(late, this.#shed(late, now));
    return queue.line === undefined || !queue.isBlocked;
  }

  #runQueue(queue: EntityQueue, now: number): void {
    this.#review(queue);
    if (queue.isBlocked) return;
    if (queue.shedder !== undefined && !this.#mayRunAfterShedding(queue, now)) return;
    const turn = queue.shift();
    if (turn === undefined) {
      this.#forget(queue);
      return;
    }
    if (now < this.#shedder.lastStartAt(turn)) {
      if (!turn.operation.isInternal) queue.shedder?.noteGranted(now);
      this.#beginUnlessMoving(turn, queue, now);
    } else this.settle(turn, failed(this.#overdue(turn, now)));
    this.#release(queue, turn.request.address.functionName);
  }

  /** Aborts a waiting or running turn. The handler may keep running, but its context is revoked. */
  #cutOff(turn: Turn, error: LatticeError): void {
    if (!turn.beginCutOff()) return;
    const queue = this.queues.get(turn.queueName);
    queue?.drop(turn);
    this.#backlog.remove(turn);
    turn.revoke(error);
    this.settle(turn, failed(error));
    this.#free(turn);
    // The turn may have kept others from running on the waiting changes.
    if (queue?.line !== undefined) this.#release(queue, turn.request.address.functionName);
    this.#takeUpIfFree();
  }

  #now(): number {
    return this.#services.platform.clock.now();
  }

  settle(turn: Turn, outcome: TurnOutcome): void {
    const resultBytes = resultBytesOf(turn.request, outcome);
    this.outcomes.note(turn, outcome, resultBytes);
    if (turn.hasRun && turn.queuedMs > 0) this.#shedder.noteEnded(turn, this.#now());
    this.#report(turn, outcome);
    if (turn.operation.isInternal || resultBytes > largeResultBytes) this.meter.skip();
  }

  #report(turn: Turn, outcome: TurnOutcome): void {
    turn.enter("settled");
    this.#inFlightCount -= 1;
    if (turn.openId > 0) this.#open.delete(turn);
    turn.span?.end(outcome.type === "failed" ? outcome.error : undefined);
    if (turn.part?.isRoot === true) turn.part.ended();
    if (turn.successor !== undefined) return;
    if (outcome.type === "failed") this.#order.failed(turn, outcome.error);
    this.#hooks.onSettled.run(turn, outcome);
    if (this.holdsAnswer?.(turn, outcome) !== true) turn.request.settle(named(turn, outcome));
  }
}

function refuse(request: TurnRequest, error: LatticeError): SubmittedTurn {
  const { caller, number, path } = request.metadata;
  request.settle(failed(caller === "" ? error : ofCall(error, callId(caller, number, path))));
  return alreadyOver;
}

const alreadyOver: SubmittedTurn = Object.freeze({
  cancel: () => {
    return;
  },
});
