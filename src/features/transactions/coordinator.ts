/** Begins transactions, answers for their roots, and makes other turns wait while they commit. */
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { EntityQueue } from "../../runtime/turns/entity-queue.ts";
import type { Store } from "../../runtime/turns/ports.ts";
import type { Transactor } from "../../runtime/turns/transactor.ts";
import { notServed } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { decisionsOf, hasIntent } from "../../state/envelope/ledger.ts";
import { Attempt, type Coordination } from "./attempt.ts";
import type { Branches } from "./branches.ts";
import type { Decisions } from "./decisions.ts";
import { StandIns } from "./joined-keys.ts";
import { confirmedStep, isStillLed } from "./led-keys.ts";
import { attemptIdOf } from "./messages.ts";
import { MissedDeadlines } from "./missed-deadlines.ts";
import { openChangesFeature, type OpenChanges } from "./open-changes.ts";
import { Participant } from "./participant.ts";
import { pendingStore } from "./pending-store.ts";
import { Lines } from "./root-lines.ts";
import type { Services } from "./services.ts";
import { guardedWritesOf } from "./turn-calls.ts";

export class Coordinator implements Transactor, Coordination {
  readonly runtime: Runtime;
  readonly branches: Branches;
  readonly decisions: Decisions;
  readonly changes: OpenChanges;
  readonly store: Store;
  readonly lines: Lines;
  readonly joinedKeys: StandIns;
  readonly missedDeadlines: MissedDeadlines;
  readonly running = new TransientMap<string, Attempt>();
  readonly sealed = new TransientMap<EntityName, (() => void)[]>();
  woundCount = 0;
  /** The term in which each query has waited. Any later transaction began to commit after it arrived. */
  readonly #waitedIn = new WeakMap<Turn, object>();
  #begunCount = 0;

  constructor(runtime: Runtime, branches: Branches, decisions: Decisions) {
    this.runtime = runtime;
    this.branches = branches;
    this.decisions = decisions;
    this.changes = runtime.use(openChangesFeature).changes;
    this.store = pendingStore(runtime);
    this.lines = new Lines(runtime);
    this.joinedKeys = new StandIns(runtime, this.store, this.changes);
    this.missedDeadlines = new MissedDeadlines(runtime);
  }

  readonly serve: Services["serve"] = (address, request, done) =>
    new Participant(this, address, request, done).start();

  get holdsQueries(): boolean {
    return this.sealed.size > 0;
  }

  promote(turn: Turn): void {
    assert(turn.part === undefined && turn.draft?.isFork !== true, "only a primary has roots");
    this.joinedKeys.stopObserving?.();
    const attempt = (turn.part = this.#begin(turn));
    if (turn.hasRun) turn.operation.mayBeRoot = true;
    for (const { request } of turn.joined ?? []) attempt.lockNow(request.address);
  }

  review(queue: EntityQueue): void {
    this.branches.locks.review(queue);
  }

  admits(turn: Turn, open: OpenEntity): boolean {
    if (turn.isCalledPart) return true;
    const { isQuery, isTransaction } = turn.operation;
    if (open.heldBy !== undefined || open.degraded) return admitsWithoutLead(turn, open);
    if (isQuery && !isTransaction) return this.#admitsQuery(turn, open);
    if (!isQuery && !this.#admitsHandler(turn, open)) return false;
    if (!isTransaction) return true;
    const attempt = (turn.part ??= this.#begin(turn)) as Attempt;
    return !isQuery || turn.isStateless || attempt.lockRoot();
  }

  #admitsQuery(turn: Turn, open: OpenEntity): boolean {
    const intent = this.branches.intents.find(turn.request.address, open);
    const waiting = intent?.queries ?? this.sealed.get(turn.name);
    if (waiting === undefined || this.#waitedIn.get(turn) === open.leadership) return true;
    const resume = this.runtime.turns.park(turn);
    const { leadership } = open;
    waiting.push(() => {
      if (isStillLed(this.runtime, turn.request.address, leadership))
        this.#waitedIn.set(turn, leadership);
      resume();
    });
    return false;
  }

  /** A handler meets an intent only if no lock has been made for that yet, as after a takeover. */
  #admitsHandler(turn: Turn, open: OpenEntity): boolean {
    const intent = this.branches.intents.find(turn.request.address, open);
    if (intent === undefined || turn.operation.passesIntents === true) return true;
    if (turn.isStateless) throw notServed(turn);
    this.runtime.turns.requeue(turn);
    return false;
  }

  #begin(turn: Turn): Attempt {
    const { self: coordinator, caller, store } = this.runtime;
    const transaction = `${caller.id}.${++this.#begunCount}`;
    const root = turn.name;
    const ageTime = turn.ageTime || store.timeAt(turn.request.arrivedAt);
    const ageId = turn.ageId || transaction;
    const id = attemptIdOf(transaction, 1);
    const ticket = {
      id,
      transaction,
      run: 1,
      coordinator,
      root,
      ageTime,
      ageId,
      isSerial: false,
      guardedWrites: guardedWritesOf(turn),
    };
    return new Attempt(this, turn, ticket, turn.deadlineAt);
  }

  /**
   * Resolves with whether an attempt will never commit. It could only in the term in which it began,
   * so that is certain once a majority confirms a primary that neither runs it nor stores its decision.
   */
  async isAborted(root: EntityAddress, attempt: string): Promise<boolean> {
    const { runtime } = this;
    if (this.running.get(attempt) !== undefined || this.decisions.isSent(attempt)) return false;
    let isDecided!: boolean;
    await confirmedStep(runtime, root, ({ entity }, waiter) => {
      isDecided = decisionsOf(entity).has(attempt);
      runtime.store.confirmTerm(root, "kept", waiter);
    });
    assert(
      this.running.get(attempt) === undefined,
      "T8: an attempt that has ended never runs again",
    );
    return !isDecided;
  }
}

/** A follower may show the state before an intent, except to a session. A fork never may. */
function admitsWithoutLead(turn: Turn, { entity, degraded }: OpenEntity): boolean {
  const mustKnow = degraded || turn.request.metadata.inSession;
  if (
    turn.operation.isTransaction === true ||
    turn.part !== undefined ||
    (mustKnow && hasIntent(entity))
  )
    throw notServed(turn);
  return true;
}
